import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { connect } from "../../../src/entries/main.ts";
import { type EmbeddedBroker, startBroker } from "../../../src/entries/testing.ts";

let broker: EmbeddedBroker;

beforeAll(async () => {
  broker = await startBroker();
});
afterAll(() => broker.close());

// Timers treat a delay above 2^31 - 1 ms as 1 ms, and the grpc-timeout header allows only eight digits.
describe("attemptTimeoutMs", () => {
  test.each([1_000, 99_999_999, 100_000_000, 2 ** 31 - 1, 2 ** 31, Number.MAX_SAFE_INTEGER])(
    "a timeout of %d ms does not expire immediately",
    async (attemptTimeoutMs) => {
      await using danube = connect({ brokers: broker.urls, attemptTimeoutMs, createTimeoutMs: 10_000 });
      await danube.ready();
      const producer = await danube.createProducer({ topic: "/default/t" });
      expect((await producer.send("x")).topic).toBe("/default/t");
    },
  );
});
