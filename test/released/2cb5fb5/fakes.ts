import { deepEqual } from "node:assert/strict";
import { connect, type PayloadDecoder, type Telemetry } from "@danube-messaging/client";
import { startBroker } from "@danube-messaging/client/testing";

const calls: string[] = [];
const telemetry: Telemetry = {
  instrument: (danube) => ({
    ...danube,
    close(options) {
      calls.push("close");
      return danube.close(options);
    },
  }),
  sending: ({ topic }) => void calls.push(`send ${topic}`),
  acknowledging:
    ({ subscription }) =>
    () =>
      void calls.push(`ack ${subscription}`),
};
const schema: PayloadDecoder<number> = { decode: (bytes) => bytes.length };

const broker = await startBroker();
const danube = connect({ brokers: broker.urls, telemetry, onEvent() {} });
const topic = "/default/sizes";
const sizes = await danube.subscribe({
  topic,
  subscription: "s",
  schema,
  ack: "manual",
  create: { dispatch: "reliable" },
});
await (await danube.createProducer({ topic })).send("four");
for await (const batch of sizes.batches({ limit: 1 })) {
  deepEqual(
    batch.map(({ payload }) => payload),
    [4],
  );
  batch[0]?.ack();
  break;
}
await sizes.flush();
await danube.close();
deepEqual(calls, ["send /default/sizes", "ack s", "close"]);
await broker.close();
