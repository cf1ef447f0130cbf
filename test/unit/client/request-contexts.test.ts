import { expect, test } from "vitest";
import { createRequestContexts } from "../../../src/client/workers/request-contexts.ts";

/** A stand-in for a Worker's requests: whichever is being served. */
function harness() {
  let serving = "a";
  const busy = new Set<string>();
  const made: string[] = [];
  const contexts = createRequestContexts<string>({
    thisRequest() {
      const mine = serving;
      return () => mine === serving;
    },
    make() {
      made.push(serving);
      return serving;
    },
    isIdle: (own) => !busy.has(own),
  });
  const serve = (request: string) => {
    serving = request;
    return contexts;
  };
  /** Of these, those that are known. */
  const known = (requests: string[]) => requests.filter((request) => serve(request).find()?.own === request);
  return { serve, busy, made, known };
}

const names = (name: string, count: number) => Array.from({ length: count }, (_, i) => `${name} ${i}`);

test("each request has its own, which it finds again", () => {
  const { serve, made } = harness();
  const a = serve("a").here();
  expect(serve("b").find()).toBe(undefined);
  const b = serve("b").here();
  expect([a.own, b.own]).toEqual(["a", "b"]);
  expect(serve("a").here()).toBe(a);
  expect(serve("b").here(a)).toBe(b);
  expect(made).toEqual(["a", "b"]);
});

test("beyond 16, the one is let go that has done nothing for the longest time; who knows it brings it back", () => {
  const { serve, made, known } = harness();
  const a = serve("a").here();
  const many = names("many", 16);
  for (const request of many) {
    serve(request).here();
  }
  expect(known(["a", ...many])).toEqual(many);
  expect(serve("a").here(a)).toBe(a);
  expect(known(["a", ...many])).toEqual(["a", ...many.slice(1)]);
  serve("many 1").here();
  serve("more").here();
  expect(known(["a", ...many])).toEqual(["a", "many 1", ...many.slice(3)]);
  expect(made).toHaveLength(18);
});

test("those with messages under way are kept, up to 256", () => {
  const { serve, busy, known } = harness();
  const requests = names("busy", 256);
  for (const request of requests) {
    busy.add(request);
    serve(request).here();
  }
  expect(known(requests)).toEqual(requests);
  busy.delete("busy 7");
  serve("idle").here();
  expect(known(requests)).toEqual(requests.filter((request) => request !== "busy 7"));
  busy.add("idle");
  serve("one").here();
  expect(known([...requests, "idle", "one"])).toEqual([
    ...requests.filter((request) => request !== "busy 7" && request !== "busy 0"),
    "idle",
    "one",
  ]);
});
