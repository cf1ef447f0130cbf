// test/simulation/outbox has the faults. These tests run the example's programs as real processes.

import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { runOn, runtimes } from "../../../scripts/runtimes.ts";
import { freePort } from "../../support/external-programs.ts";

// The demos mostly wait, so they overlap.
test.for(runtimes)("%s: the demo bills every order of a killed broker", { concurrent: true }, async (runtime) => {
  const env = { PORT: String(await freePort()) };
  const { code, output } = await runOn(runtime, ["examples/outbox/demo.ts"], { env, timeoutMs: 150_000 });
  expect(code, output).toBe(0);
  expect(output).toMatch(/300 orders, 300 invoices, [1-9]\d* resends/);
});

const sharedFiles = ["lifecycle.ts", "request.ts", "stalls.ts"];

test.for(sharedFiles)("both services have the same %s, so that each can be copied alone", (file) => {
  const [outbox, service] = ["outbox", "service"].map((name) => readFileSync(`examples/${name}/${file}`, "utf8"));
  expect(outbox).toBe(service);
});
