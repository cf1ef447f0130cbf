import { expect, test } from "vitest";
import { OrderCheck } from "../../../src/consumer/diagnostics/order-check.ts";
import { LazyAbortController } from "../../../src/lib/abort.ts";
import { delivered } from "./messages.ts";

/** Every offset has a lease. `held` are the offsets that the consumer itself has when the probe returns. */
function setUp(held: number[] = []) {
  const state = { mayProbe: true, probes: [] as number[], warnings: 0 };
  const session = {
    stream: {},
    options: {},
    closing: new LazyAbortController(),
    messages: { ledger: { currentDeliveries: () => held.map((offset) => ({ message: delivered(offset) })) } },
    driver: {
      async extend(_: unknown, { msgId }: { msgId: { topicOffset: bigint } }) {
        state.probes.push(Number(msgId.topicOffset));
        return "extended";
      },
    },
  };
  const warning = { takeTurn: () => state.mayProbe, warn: () => state.warnings++ };
  const check = new OrderCheck(session as never, warning as never);
  const receive = (offset: number, deliveryCount = 1) => check.onMessage(delivered(offset, { deliveryCount }));
  return { check, state, receive };
}

test.each([
  [[], 1],
  [[1], 0],
])("a consumer that holds %j when the probe of offset 1 returns gives %i warnings", async (held, warnings) => {
  const { state, receive } = setUp(held);
  receive(0);
  receive(2);
  await new Promise((resolve) => setImmediate(resolve));
  expect(state).toMatchObject({ probes: [1], warnings });
});

test("a gap between redeliveries is not probed", () => {
  const { state, receive } = setUp();
  receive(0, 2);
  receive(2, 2);
  expect(state.probes).toEqual([]);
});

test("a gap between two streams is not probed", () => {
  const { check, state, receive } = setUp();
  receive(0);
  check.onOpen();
  receive(2);
  expect(state.probes).toEqual([]);
});

test("an offset that arrives late is not probed", () => {
  const { check, state, receive } = setUp();
  state.mayProbe = false;
  receive(0);
  receive(2);
  receive(1);
  state.mayProbe = true;
  check.tick();
  expect(state.probes).toEqual([]);
});
