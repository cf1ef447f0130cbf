import { EventEmitter } from "node:events";
import { expect, test, vi } from "vitest";
import { onAbort } from "../../../src/lib/abort.ts";

test("onAbort shares one listener on a polyfill that accepts only functions", () => {
  const events = new EventEmitter();
  const signal = { addEventListener: events.on.bind(events), removeEventListener: events.off.bind(events) };
  const callbacks = [vi.fn(), vi.fn()];
  const removals = callbacks.map((callback) => onAbort(signal as unknown as AbortSignal, callback));
  events.emit("abort");
  removals.forEach((remove) => void remove?.());
  expect(callbacks.map(({ mock }) => mock.calls.length)).toEqual([1, 1]);
  expect(events.listenerCount("abort")).toBe(0);
});
