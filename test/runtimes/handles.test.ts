import { expect, inject, onTestFinished, test } from "vitest";
import { run } from "../../scripts/run.ts";
import { commandOf, executableOf } from "../../scripts/runtimes.ts";
import { controlledBrokers } from "./controlled-brokers.ts";
import { cases } from "./handle-cases.ts";

const { runtime = "node" } = inject("run");

test.each(["socket", "node"])("close() leaves no timer or socket open with the %s transport", async (transport) => {
  const brokers = await controlledBrokers();
  onTestFinished(brokers.close);
  // Deno's test runner adds its own sanitizers.
  const [command, ...args] =
    runtime === "deno" ? [executableOf("deno"), "test", "-A", "--no-check", "--reporter=tap"] : commandOf(runtime);
  const env = { ...brokers.env, DANUBE_TEST_TRANSPORT: transport };

  const { code, output } = await run(command, [...args, "test/runtimes/handles.ts"], { env, timeoutMs: 120_000 });

  expect(code, output).toBe(0);
  expect(output.match(/^ok /gm), output).toHaveLength(Object.keys(cases).length);
});
