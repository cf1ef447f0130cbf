import { expect, onTestFinished, test, vi } from "vitest";
import { createRequestContexts } from "../../../src/client/workers/request-contexts.ts";

/** Simulates the requests of a Worker. `serve` switches the current request. */
function harness() {
  let serving = "a";
  const busy = new Set<string>();
  const ended = new Set<string>();
  const created: string[] = [];
  const contexts = createRequestContexts({
    captureRequest() {
      const ownerRequest = serving;
      return () => ownerRequest === serving;
    },
    createResource(reportRunning) {
      created.push(serving);
      const name = serving;
      return {
        name,
        reportRunning,
        isBusy: () => busy.has(name),
        lastActiveAt: () => (ended.has(name) ? 0 : performance.now()),
      };
    },
  });
  const serve = (request: string) => {
    serving = request;
    return contexts;
  };
  /** Returns the requests that still have a context. */
  const filterCached = (requests: string[]) =>
    requests.filter((request) => serve(request).find()?.resource.name === request);
  return { serve, busy, ended, created, filterCached };
}

const names = (name: string, count: number) => Array.from({ length: count }, (_, i) => `${name} ${i}`);

test("creates exactly one context per request", () => {
  const { serve, created } = harness();
  const a = serve("a").getOrCreate();
  expect(serve("b").find()).toBe(undefined);
  const b = serve("b").getOrCreate();
  expect([a.resource.name, b.resource.name]).toEqual(["a", "b"]);
  expect(serve("a").getOrCreate()).toBe(a);
  expect(serve("b").getOrCreate(a)).toBe(b);
  expect(created).toEqual(["a", "b"]);
});

test("evicts the least recently used idle context when the limit of 16 is exceeded", () => {
  const { serve, filterCached } = harness();
  const a = serve("a").getOrCreate();
  const requests = names("many", 16);
  for (const request of requests) {
    serve(request).getOrCreate();
  }
  expect(filterCached(["a", ...requests])).toEqual(requests);
  const reused = serve("a").getOrCreate(a);
  expect(reused).not.toBe(a);
  expect(serve("a").find(a)).toBe(reused);
  expect(filterCached(["a", ...requests])).toEqual(["a", ...requests.slice(1)]);
  serve("many 1").getOrCreate();
  serve("more").getOrCreate();
  expect(filterCached(["a", ...requests])).toEqual(["a", "many 1", ...requests.slice(3)]);
});

function fill({ serve, busy }: ReturnType<typeof harness>): string[] {
  const requests = names("busy", 2_048);
  for (const request of requests) {
    busy.add(request);
    serve(request).getOrCreate();
  }
  return requests;
}

test("rejects new requests while 2,048 contexts are busy", { tags: "slow" }, () => {
  const all = harness();
  const { serve, busy, filterCached } = all;
  const requests = fill(all);
  expect(() => serve("one more").getOrCreate()).toThrow(
    expect.objectContaining({ code: "QUEUE_FULL", outcome: "not-sent" }),
  );
  expect(filterCached(requests)).toEqual(requests);
  busy.delete("busy 7");
  serve("one more").getOrCreate();
  expect(filterCached(requests)).toEqual(requests.filter((request) => request !== "busy 7"));
});

test("evicts a busy context whose timers have not fired for a minute", { tags: "slow" }, () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const all = harness();
  const requests = fill(all);
  all.ended.add("busy 9");
  vi.advanceTimersByTime(59_000);
  expect(() => all.serve("new").getOrCreate()).toThrow(/2048 requests/);
  vi.advanceTimersByTime(1_000);
  all.serve("new").getOrCreate();
  expect(all.filterCached(requests)).toEqual(requests.filter((request) => request !== "busy 9"));
});

test("keeps 48 more contexts for as long as their timers fire", () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const { serve, filterCached } = harness();
  const serveAll = (requests: string[]) => requests.map((request) => serve(request).getOrCreate().resource);
  const objects = names("object", 50);
  const resources = serveAll(objects);
  serveAll(names("first", 100));
  const kept = resources.filter(({ name, reportRunning }) => serve(name) && reportRunning());
  expect(kept).toEqual(resources.slice(0, 48));

  vi.advanceTimersByTime(64_000);
  serveAll(names("second", 100));
  expect(filterCached(objects)).toEqual(objects.slice(0, 48));
  vi.advanceTimersByTime(1_000);
  serveAll(names("third", 100));
  expect(filterCached(objects)).toEqual([]);
});

test("does not take back an evicted context whose request has a new one", () => {
  const { serve } = harness();
  const [evicted, ...later] = ["a", ...names("many", 16), "a"].map((request) => serve(request).getOrCreate());
  expect(evicted?.resource.reportRunning()).toBe(false);
  expect(serve("a").find(evicted)).toBe(later.at(-1));
});
