import { describe, expect, test } from "vitest";
import { createWritable } from "../../../src/producer/writable.ts";
import { rejection, settled, trackPromise } from "../../support/outcomes.ts";

const id = { topic: "/default/t", producer: "p", session: "s", sequence: 1 };

/** A fake producer whose sends are settled manually, or rejected immediately with `rejection`. */
function setUp(rejection?: Error) {
  const sends: { value: string; key: string | undefined; resolve(): void; reject(reason: unknown): void }[] = [];
  const sink = {
    ready: async () => {},
    flush: () => Promise.allSettled(sends).then(() => {}),
    send: (value: string, { key }: { key?: string | undefined }) => {
      const { promise, resolve, reject } = Promise.withResolvers<typeof id>();
      sends.push({ value, key, resolve: () => resolve(id), reject });
      return rejection ? Promise.reject(rejection) : promise;
    },
  };
  const writer = createWritable<string>(sink, { key: (value) => value.slice(0, 1) }).getWriter();
  return { writer, sends };
}

describe("writable", () => {
  test("accepts the next value before the previous one is acknowledged", async () => {
    const { writer, sends } = setUp();
    await writer.write("a1");
    await writer.write("b2");
    expect(sends.map(({ value, key }) => [value, key])).toEqual([
      ["a1", "a"],
      ["b2", "b"],
    ]);
    for (const { resolve } of sends) {
      resolve();
    }
    await writer.close();
  });

  test("rejects write() when the send fails immediately", async () => {
    const expectedError = new TypeError('"payload" must be something else');
    const { writer } = setUp(expectedError);
    writer.closed.catch(() => {});
    expect(await rejection(writer.write("a"))).toBe(expectedError);
    expect(await rejection(writer.write("b"))).toBe(expectedError);
  });

  test("errors the stream when a send fails after write() has resolved", async () => {
    const { writer, sends } = setUp();
    const closed = trackPromise(writer.closed);
    await writer.write("a");
    const reason = new Error("no");
    sends[0]?.reject(reason);
    await settled();
    expect(closed).toMatchObject({ state: "rejected", value: reason });
    expect(await rejection(writer.write("b"))).toBe(reason);
  });
});
