import { expect, test, vi } from "vitest";
import { connect } from "../../../src/entries/main.ts";
import { type EmbeddedBroker, startBroker } from "../../../src/entries/testing.ts";
import { listenOnFreePort } from "../../../src/testing/server/ports.ts";
import { freePort } from "../../support/external-programs.ts";

vi.mock("../../../src/testing/server/ports.ts", { spy: true });

const topic = "/default/payments";

/** Sends a payment with a new client, and returns how often that client handles it. */
async function countHandled(broker: EmbeddedBroker): Promise<number> {
  await using danube = connect({ brokers: broker.urls });
  const payments = await danube.subscribe({ topic, subscription: "ledger" });
  let count = 0;
  void payments.run(() => count++);
  const { send } = await danube.createProducer({ topic });
  await send("paid", { deduplicationId: "payment-1" });
  await broker.acknowledged(topic, "ledger");
  return count;
}

test("a broker that gets an earlier broker's port by chance does not inherit its deduplication IDs", async () => {
  const port = await freePort();
  for (let i = 0; i < 2; i++) {
    vi.mocked(listenOnFreePort).mockImplementationOnce((listen) => listen(port));
    await using broker = await startBroker();
    expect(broker.urls).toEqual([`http://127.0.0.1:${port}`]);
    await broker.createTopic(topic);
    expect(await countHandled(broker)).toBe(1);
  }
});

test("deduplication IDs outlast a broker on a fixed port, and the start of unrelated brokers", async () => {
  const port = await freePort();
  for (const expected of [1, 0]) {
    await using broker = await startBroker({ port });
    await using _unrelated = await startBroker();
    await broker.createTopic(topic);
    expect(await countHandled(broker)).toBe(expected);
  }
});
