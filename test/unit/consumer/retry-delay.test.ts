import { expect, onTestFinished, test, vi } from "vitest";
import { retryDelayMs } from "../../../src/consumer/dispatch/retry-delay.ts";

test.each<[unknown, number | false, boolean]>([
  [0, 0, false],
  [250.5, 250.5, false],
  [false, false, false],
  [true, false, true],
  [undefined, false, true],
  [-1, false, true],
  [Number.NaN, false, true],
  ["100", false, true],
  [Promise.resolve(100), false, true],
])("a retries function that returns %s gives the delay %s (reported: %s)", (result, delayMs, isReported) => {
  const logged = vi.spyOn(console, "error").mockImplementation(() => {});
  onTestFinished(() => logged.mockRestore());
  expect(retryDelayMs(() => result as number, new Error("failed"), 1)).toBe(delayMs);
  const reports = logged.mock.calls.map((parts) => parts.join(" "));
  expect(reports).toEqual(isReported ? [expect.stringMatching(/"retries" must return a delay .* or false/)] : []);
});
