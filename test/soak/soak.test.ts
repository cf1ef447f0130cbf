import { expect, inject, test } from "vitest";
import { runOn } from "../../scripts/runtimes.ts";

const { runtime = "node", transport = "socket" } = inject("run");

// For a longer run: npm run soak -- --seconds 1800
test("accounts for every message during 30 s of random failures", async () => {
  const args = ["test/soak/main.ts", "--seconds", "30", "--transport", transport];
  const { code, output } = await runOn(runtime, args, { timeoutMs: 300_000 });
  expect(code, output).toBe(0);
  expect(output).toMatch(/^[1-9]\d* passed, 0 failed$/m);
});
