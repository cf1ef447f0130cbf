import { expect, test } from "vitest";
import { runOn } from "../../../scripts/runtimes.ts";

// Covers what the simulation cannot: real sockets, TLS and the other transports. For a longer run on new seeds:
// node test/stress/soak/main.ts --seconds 1800
test.concurrent.each([
  "--transport socket --tls --seed 100",
  "--transport node --tls --seed 463609829",
  "--transport fetch --seed 300",
])("accounts for every message during random failures with %s", async (options) => {
  const args = ["test/stress/soak/main.ts", "--seconds", "20", ...options.split(" ")];
  const { code, output } = await runOn("node", args, { timeoutMs: 300_000 });
  // The findings come first, because the summary of failures shows only the start of a message.
  const findings = output.match(/^WRONG: .*/gm) ?? [];
  expect(code, [...findings, output].join("\n")).toBe(0);
  expect(output).toMatch(/^[1-9]\d* passed, 0 failed$/m);
});
