import { spawnSync } from "node:child_process";
import process from "node:process";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";

const main = fileURLToPath(new URL("main.ts", import.meta.url));
const simulate = (...args: string[]) => spawnSync(process.execPath, [main, ...args], { encoding: "utf8" });

test("--help prints the options", () => {
  expect(simulate("--help")).toMatchObject({ status: 0, stdout: expect.stringContaining("--replay FILE") });
});

test("an unknown option is a usage error", () => {
  expect(simulate("--minute", "1")).toMatchObject({ status: 2, stderr: expect.stringContaining("usage:") });
});

test("the report says how many messages were checked in full, and how often each invariant applied", () => {
  const { status, stdout } = simulate("--from", "1", "--count", "3");
  expect(stdout).toMatch(/^\d+ of [1-9]\d* acknowledged messages \([\d.]+ %\) were checked in full$/m);
  expect(stdout).toMatch(/^ +3 +outcomesAreTrue$/m);
  expect(stdout).toMatch(/^ +0 +bugStallsAreReported$/m);
  expect(status).toBe(0);
});
