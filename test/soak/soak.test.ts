import { expect, inject, test } from "vitest";
import { runOn } from "../../scripts/runtimes.ts";

const { runtime = "node", transport = "socket", generation = "0.15", scenario } = inject("run");

const random = ["test/soak/main.ts", "--transport", transport];
// For a longer run: npm run soak -- --seconds 1800
const { title, args } = {
  faultless: {
    title: "accounts for every message during 30 s of random failures",
    args: [...random, "--seconds", "30", "--generation", generation],
  },
  bugs: {
    title: "loses no messages except through known broker bugs",
    // Seeded, because some combinations of failures block such a broker in ways that no client can repair.
    args: [...random, "--bugs", "--seconds", "1", "--seed", "519211451"],
  },
  failover: {
    title: "processes all orders despite a broker crash and a broker restart",
    args: ["test/soak/failover.ts"],
  },
}[scenario ?? "faultless"];

test(title, async () => {
  const { code, output } = await runOn(runtime, args, { timeoutMs: 300_000 });
  expect(code, output).toBe(0);
  expect(output).toMatch(/^[1-9]\d* passed, 0 failed$/m);
});
