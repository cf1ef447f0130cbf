import { expect } from "vitest";
import { setUp } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";

// A simulation fails at any unhandled rejection, which would terminate a real process.

const topic = "/default/orders";

const callbacks = {
  client: ["backoff", "mapBrokerUrl", "onEvent", "token", "transport"],
  telemetry: ["sending", "acknowledging"],
  store: ["get", "put"],
  producer: ["route"],
  writer: ["encode", "prepare", "compare", "isSame"],
  writable: ["key", "attributes"],
  reader: ["decode", "decodeWith", "prepare"],
  subscription: ["deadLetter"],
  run: ["retries"],
  reply: ["decode"],
};
/** The objects whose functions are methods. */
const receivers = ["telemetry", "store", "writer", "reader", "reply"];

scenario.each(Object.entries(callbacks).flatMap(([owner, names]) => names.map((name) => ({ owner, name }))))(
  "an async $name of $owner that rejects does not crash the process",
  async (sim, { owner, name }) => {
    const { app, cluster, danube: other } = await setUp(sim, { brokers: 3 });
    const { cacheIn, json } = app.modules;
    await other.createProducer({ topic, partitions: 3, dispatch: "reliable", schema: json("orders-value") });
    const hasReceiver = new Set<boolean>();
    function plant<T extends object>(place: string, base: T): T {
      async function callback(this: unknown): Promise<never> {
        hasReceiver.add(this === planted);
        throw new Error("failed");
      }
      const planted = place === owner ? { ...base, [name]: callback } : base;
      return planted;
    }

    const danube = app.connect(
      plant("client", {
        telemetry: plant("telemetry", { instrument: <T>(client: T) => client }),
        cache: cacheIn(plant("store", { get: () => undefined, put() {} })),
      }),
    );
    const { subject, type, encode } = json("orders-value");
    const schema = plant("writer", { subject, type, encode, definition: '{"type":"integer"}' });
    const decode = (bytes: Uint8Array) => bytes.length;

    async function useEverything(): Promise<void> {
      const options = { topic, subscription: "billing", schema: plant("reader", { decode }), deadLetter() {} };
      const orders = await danube.subscribe(plant("subscription", options));
      const running = orders.run(
        async (message) => {
          await message.payload;
          // Fails for a message that is not a request.
          await message.reply("done");
        },
        plant("run", { forMs: 30_000, retries: 0 }),
      );
      running.catch(() => {});
      const producer = await danube.createProducer(plant("producer", { topic, schema }));
      cluster.fault({ rpc: "SendMessage", code: 14 });
      const writer = producer.writable(plant("writable", {})).getWriter();
      await writer.write(1);
      await writer.close();
      await (await danube.createRequester({ topic, replySchema: plant("reply", { decode }) })).request("price");
    }
    await useEverything().catch(() => {});
    await sim.sleep(30_000);

    expect([...hasReceiver]).toEqual([receivers.includes(owner) || expect.any(Boolean)]);
  },
);
