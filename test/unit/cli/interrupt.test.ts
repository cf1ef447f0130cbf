import { expect, test, vi } from "vitest";
import { watchInterrupt } from "../../../src/cli/interrupt.ts";

const fakeProcess = await vi.hoisted(async () => {
  const { EventEmitter } = await import("node:events");
  return Object.assign(new EventEmitter(), { exit: vi.fn(), kill: vi.fn() });
});
vi.mock("node:process", () => ({ default: fakeProcess }));

test.each([
  ["starts the shutdown if standard output is a terminal", true, "stdout", true],
  ["starts the shutdown if standard error is a terminal", true, "stderr", true],
  ["is left to nohup if no output is a terminal", true, "stdin", false],
  ["is not handled unless a command requests it", false, "stdout", false],
])("SIGHUP %s", (_, includesHangup, terminal, isHandled) => {
  Object.assign(fakeProcess, { stdout: {}, stderr: {}, [terminal]: { isTTY: true } });
  using interrupt = watchInterrupt({ includesHangup });
  expect([fakeProcess.emit("SIGHUP"), fakeProcess.emit("SIGHUP")]).toEqual([isHandled, isHandled]);
  expect(interrupt.signal.aborted).toBe(isHandled);
  expect(fakeProcess.exit).not.toHaveBeenCalled();
});
