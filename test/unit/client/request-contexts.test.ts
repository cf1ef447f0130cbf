import { expect, onTestFinished, test, vi } from "vitest";
import { createRequestContexts } from "../../../src/client/workers/request-contexts.ts";

/** Simulates the requests of a Worker. `serve` switches the current request. */
function harness() {
  let serving = "a";
  const busy = new Set<string>();
  const ended = new Set<string>();
  const made: string[] = [];
  const contexts = createRequestContexts({
    thisRequest() {
      const mine = serving;
      return () => mine === serving;
    },
    make() {
      made.push(serving);
      const name = serving;
      return { name, isBusy: () => busy.has(name), aliveAt: () => (ended.has(name) ? 0 : performance.now()) };
    },
  });
  const serve = (request: string) => {
    serving = request;
    return contexts;
  };
  /** Returns the requests that still have a context. */
  const known = (requests: string[]) => requests.filter((request) => serve(request).find()?.own.name === request);
  return { serve, busy, ended, made, known };
}

const names = (name: string, count: number) => Array.from({ length: count }, (_, i) => `${name} ${i}`);

test("creates exactly one context per request", () => {
  const { serve, made } = harness();
  const a = serve("a").here();
  expect(serve("b").find()).toBe(undefined);
  const b = serve("b").here();
  expect([a.own.name, b.own.name]).toEqual(["a", "b"]);
  expect(serve("a").here()).toBe(a);
  expect(serve("b").here(a)).toBe(b);
  expect(made).toEqual(["a", "b"]);
});

test("evicts the least recently used idle context when the limit of 16 is exceeded", () => {
  const { serve, known } = harness();
  const a = serve("a").here();
  const many = names("many", 16);
  for (const request of many) {
    serve(request).here();
  }
  expect(known(["a", ...many])).toEqual(many);
  const again = serve("a").here(a);
  expect(again).not.toBe(a);
  expect(serve("a").find(a)).toBe(again);
  expect(known(["a", ...many])).toEqual(["a", ...many.slice(1)]);
  serve("many 1").here();
  serve("more").here();
  expect(known(["a", ...many])).toEqual(["a", "many 1", ...many.slice(3)]);
});

function fill({ serve, busy }: ReturnType<typeof harness>): string[] {
  const requests = names("busy", 2_048);
  for (const request of requests) {
    busy.add(request);
    serve(request).here();
  }
  return requests;
}

test("rejects new requests while 2,048 contexts are busy", () => {
  const all = harness();
  const { serve, busy, known } = all;
  const requests = fill(all);
  expect(() => serve("one more").here()).toThrow(expect.objectContaining({ code: "QUEUE_FULL", outcome: "not-sent" }));
  expect(known(requests)).toEqual(requests);
  busy.delete("busy 7");
  serve("one more").here();
  expect(known(requests)).toEqual(requests.filter((request) => request !== "busy 7"));
});

test("evicts a busy context whose timers have not fired for a minute", () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const all = harness();
  const requests = fill(all);
  all.ended.add("busy 9");
  vi.advanceTimersByTime(59_000);
  expect(() => all.serve("new").here()).toThrow(/2048 requests/);
  vi.advanceTimersByTime(1_000);
  all.serve("new").here();
  expect(all.known(requests)).toEqual(requests.filter((request) => request !== "busy 9"));
});
