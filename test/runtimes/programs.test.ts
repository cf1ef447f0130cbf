// Programs that a runtime executes directly, without vitest. Each must exit by itself, and in time.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { expect, inject, test } from "vitest";
import { startBrokerProcess } from "../../scripts/embedded.ts";
import { commandOf, runOn } from "../../scripts/runtimes.ts";
import { refusingPort } from "../support/refusing-port.ts";

const { runtime = "node" } = inject("run");

async function outputOf(args: string[], timeoutMs: number): Promise<string> {
  const { code, output } = await runOn(runtime, args, { timeoutMs });
  expect(code, output).toBe(0);
  return output;
}

test("an idle client does not keep the process alive", async () => {
  await using broker = await startBrokerProcess();
  expect(await outputOf(["test/runtimes/idle.ts", ...broker.urls], 20_000)).toContain("sent");
});

test("a client that timed out does not keep the process alive", async () => {
  expect(await outputOf(["test/runtimes/cancellation.ts"], 8_000)).toContain("TIMEOUT");
});

test.each(["socket", "node"])("refused TLS connections are freed with the %s transport", async (transport) => {
  const flags = { node: ["--expose-gc"], deno: ["--v8-flags=--expose-gc"], bun: [] }[runtime];
  const url = `https://127.0.0.1:${await refusingPort()}`;
  const output = await outputOf([...flags, "test/runtimes/outage.ts", url, transport], 60_000);
  // The heap size that Bun reports varies more.
  expect(Number(/(-?\d+) KiB per attempt/.exec(output)?.[1]), output).toBeLessThan(runtime === "bun" ? 30 : 15);
});

test("handlers and message loops run in the OpenTelemetry context of the current message", async () => {
  expect(await outputOf(["test/runtimes/telemetry.ts"], 30_000)).toContain("in context");
});

test('"danube-js quickstart" delivers every input line', async () => {
  const output = await outputOf(["src/cli/main.ts", "quickstart"], 60_000);
  expect(output).toContain("1,024 lines: every line arrived, once and in order");
});

test('"danube-js produce" exits after a failed line, even if its input stays open', async () => {
  await using broker = await startBrokerProcess();
  const [command, ...flags] = commandOf(runtime);
  const args = ["src/cli/main.ts", "produce", "/default/idle", "--key-from", "json:id", "--broker", broker.urls.join()];
  const child = spawn(command, [...flags, ...args], { timeout: 60_000, killSignal: "SIGKILL" });
  child.stdin.write("{}\n");
  expect(await once(child, "exit")).toEqual([1, null]);
});
