import { expect, test } from "vitest";
import { createEventLoopRef } from "../../../src/lib/event-loop.ts";
import { settled } from "../../support/outcomes.ts";

function setUp() {
  const applied: boolean[] = [];
  return { applied, hold: createEventLoopRef((enabled) => void applied.push(enabled)) };
}

test("defers unref() but calls ref() immediately", async () => {
  const { applied, hold } = setUp();
  hold(true);
  hold(false);
  hold(false);
  expect(applied).toEqual([]);
  await settled();
  expect(applied).toEqual([false]);
  hold(false);
  await settled();
  hold(true);
  expect(applied).toEqual([false, true]);
});

test("skips a deferred unref() if a promise callback calls ref() first", async () => {
  const { applied, hold } = setUp();
  for (let i = 0; i < 3; i++) {
    const ended = Promise.resolve();
    const next = ended.then(() => hold(true));
    hold(false);
    await next;
  }
  await settled();
  expect(applied).toEqual([]);
  hold(false);
  await settled();
  expect(applied).toEqual([false]);
});
