import { inspect } from "node:util";
import { expect, test } from "vitest";
import { createHandlerContext } from "../../../src/consumer/dispatch/handler-context.ts";
import type { HandlerContext } from "../../../src/entries/main.ts";
import { createDispatcherFixture } from "./messages.ts";

function start() {
  const { dispatcher, partition } = createDispatcherFixture();
  const attempt = dispatcher.startAttempt(partition.deliver(1, { routingKey: "secret" }));
  return { attempt, context: createHandlerContext(attempt, async () => {}) };
}

test.each<[string, (context: HandlerContext) => HandlerContext]>([
  ["a copy", (context) => ({ ...context })],
  ["a proxy", (context) => new Proxy(context, {})],
  ["a derived object", (context) => Object.create(context)],
])("%s of a handler's context has the attempt's signal", (_, wrap) => {
  const { attempt, context } = start();
  expect(attempt.isSignalRead).toBe(false);
  expect(wrap(context).signal).toBe(attempt.controller.signal);
  expect(attempt.isSignalRead).toBe(true);
});

test("a logged context does not show the message", () => {
  expect(inspect(start().context, { depth: null })).not.toContain("secret");
});
