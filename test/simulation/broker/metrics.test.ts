import { describe, expect, test } from "vitest";
import { ConsumerRequest_SubscriptionType as Type } from "../../../gen/danube/danube_api_pb.ts";
import { advertisedMetricsUrl } from "../../../src/admin/admin-address.ts";
import { numbered, type Stream, type Subscriber } from "../../support/grpc-consumers.ts";
import { fetchPage, ownerOf, setUp } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import { type GrpcFixture, withBroker } from "./grpc-fixture.ts";

const metricNames = {
  in: "topic_messages_in_total",
  producers: "topic_active_producers",
  out: "consumer_messages_out_total",
  redelivered: "subscription_redelivery_total",
  consumers: "subscription_active_consumers",
  lag: "subscription_lag_messages",
};

type Values = Partial<Record<keyof typeof metricNames, number>>;

/** Returns the series of a topic that has one subscription. It is independent of the client's parser. */
function valuesOf(page: string, topic: string): Values {
  const lines = page.split("\n").filter((line) => line.includes(`topic="${topic}"`));
  return Object.fromEntries(
    Object.entries(metricNames).flatMap(([key, name]) =>
      lines.filter((line) => line.startsWith(`danube_${name}{`)).map((line) => [key, Number(line.split(" ").at(-1))]),
    ),
  );
}

interface MetricsFixture extends GrpcFixture {
  page(): Promise<string>;
  /** Reads a topic's metrics after the lag gauge has had time to change. */
  settled(topic: string): Promise<Values>;
}

function withMetrics(script: (fixture: MetricsFixture) => Promise<void>): Promise<void> {
  return withBroker("0.15.1", async (fixture) => {
    const admin = fixture.connectAdmin();
    const url = String(advertisedMetricsUrl((await admin.brokers.list())[0]));
    await admin.close();
    const page = () => fixture.fetchPage(url);
    const settled = (topic: string) => fixture.sleep(1_200).then(async () => valuesOf(await page(), topic));
    await script({ ...fixture, page, settled });
  });
}

/** Acknowledges the stream's messages from index `from` up to `to`, as they arrive. */
async function acknowledge(consumer: Subscriber, stream: Stream, from: number, to: number): Promise<void> {
  for (let i = from; i < to; i++) {
    await consumer.ack(...(await stream.count(i + 1)).slice(i));
  }
}

describe.concurrent("a standalone broker", () => {
  test("omits a series until its first update", () =>
    withMetrics(async ({ publisher, subscriber, settled }) => {
      const { topic, send } = await publisher();
      expect(await settled(topic)).toEqual({ producers: 1 });
      (await subscriber({ topic })).receive();
      expect(await settled(topic)).toEqual({ producers: 1, consumers: 1, lag: 0 });
      await send("a");
      expect(await settled(topic)).toEqual({ producers: 1, consumers: 1, lag: 0, in: 1, out: 1 });
    }));

  test.for([Type.Exclusive, Type.Shared])(
    "type %i: the lag is 0 before the first acknowledgement, and then counts from the oldest unacknowledged message",
    (type) =>
      withMetrics(async ({ publisher, subscriber, settled }) => {
        const { topic, send } = await publisher();
        const consumer = await subscriber({ topic, type });
        const stream = consumer.receive();
        await send(...numbered(30));
        expect(await settled(topic)).toMatchObject({ in: 30, out: 10, lag: 0 });
        await acknowledge(consumer, stream, 0, 2);
        await acknowledge(consumer, stream, 3, 8);
        expect(await settled(topic)).toMatchObject({ in: 30, out: 17, lag: 28 });
        await acknowledge(consumer, stream, 2, 3);
        await acknowledge(consumer, stream, 8, 30);
        expect(await settled(topic)).toMatchObject({ in: 30, out: 30, lag: 0 });
      }),
  );

  test("the lag stays too high after a loss", () =>
    withMetrics(async ({ publisher, subscriber, settled }) => {
      const { topic, send } = await publisher();
      const consumer = await subscriber({ topic });
      const stream = consumer.receive();
      await send(...numbered(300));
      await acknowledge(consumer, stream, 0, 100);
      expect(await settled(topic)).toMatchObject({ in: 300, out: 110, lag: 290 });
      await acknowledge(consumer, stream, 100, 266);
      expect(await settled(topic)).toMatchObject({ in: 300, out: 266, lag: 290 });
    }));

  test("the lag omits the messages that were lost before the first delivery", () =>
    withMetrics(async ({ publisher, subscriber, settled }) => {
      const { topic, send } = await publisher();
      const left = (await subscriber({ topic })).receive();
      await left.accepted;
      left.leave();
      await settled(topic);
      await send(...numbered(300));
      const consumer = await subscriber({ topic });
      await acknowledge(consumer, consumer.receive(), 0, 200);
      expect(await settled(topic)).toMatchObject({ in: 300, out: 210, lag: 56 });
    }));

  test("the lag is outdated while the subscription waits for the next publish", () =>
    withMetrics(async ({ publisher, subscriber, settled }) => {
      const { topic, send } = await publisher();
      const consumer = await subscriber({ topic });
      const stream = consumer.receive();
      await send("0", "1", "2");
      await acknowledge(consumer, stream, 0, 1);
      expect(await settled(topic)).toMatchObject({ lag: 2 });
      await acknowledge(consumer, stream, 2, 3);
      await acknowledge(consumer, stream, 1, 2);
      expect(await settled(topic)).toMatchObject({ lag: 2 });
      await send("3");
      expect(await settled(topic)).toMatchObject({ lag: 1 });
    }));

  test("a disconnected consumer counts as active, and its subscription's lag grows", () =>
    withMetrics(async ({ publisher, subscriber, settled }) => {
      const { topic, send } = await publisher();
      const consumer = await subscriber({ topic });
      const stream = consumer.receive();
      await send("a");
      await acknowledge(consumer, stream, 0, 1);
      stream.leave();
      expect(await settled(topic)).toMatchObject({ consumers: 1, lag: 0 });
      await send(...numbered(20));
      expect(await settled(topic)).toMatchObject({ consumers: 1, in: 21, out: 1, lag: 20 });
      (await subscriber({ topic })).receive();
      expect(await settled(topic)).toMatchObject({ consumers: 1, out: 11 });
    }));

  test("the lag of a key-shared subscription keeps its value once its last consumer is evicted", () =>
    withMetrics(async ({ publisher, subscriber, settled, sleep }) => {
      const { topic, send } = await publisher();
      const consumer = await subscriber({ topic, type: Type.KeyShared });
      const stream = consumer.receive();
      await send("a");
      await acknowledge(consumer, stream, 0, 1);
      stream.leave();
      await sleep(4_500);
      await send(...numbered(20));
      expect(await settled(topic)).toMatchObject({ consumers: 1, in: 21, out: 1, lag: 0 });
    }));

  test("a deleted subscription keeps all its values, and a new one with its name continues them", () =>
    withMetrics(async ({ publisher, subscriber, settled, connectAdmin }) => {
      const { topic, send } = await publisher();
      const consumer = await subscriber({ topic });
      const stream = consumer.receive();
      await send("a", "b", "c");
      await acknowledge(consumer, stream, 0, 1);
      await stream.count(3);
      stream.leave();
      const values = { producers: 1, consumers: 1, in: 3, out: 3, lag: 2 };
      expect(await settled(topic)).toEqual(values);
      await using admin = connectAdmin();
      await admin.subscriptions.unsubscribe(topic, "s");
      await send("d");
      expect(await settled(topic)).toEqual({ ...values, in: 4 });
      (await subscriber({ topic })).receive();
      await send("e");
      expect(await settled(topic)).toEqual({ producers: 1, consumers: 2, in: 5, out: 4, lag: 0 });
    }));

  test("counts the subscriptions that have not been deleted", () =>
    withMetrics(async ({ publisher, subscriber, page, sleep, connectAdmin }) => {
      const { topic } = await publisher();
      const count = async () =>
        RegExp(`^danube_topic_active_subscriptions.*"${topic}"} (.*)`, "m").exec(await page())?.[1];
      expect(await count()).toBeUndefined();
      const stream = (await subscriber({ topic })).receive();
      await sleep(200).then(stream.leave);
      await sleep(500);
      expect(await count()).toBe("1");
      await using admin = connectAdmin();
      await admin.subscriptions.unsubscribe(topic, "s");
      expect(await count()).toBe("0");
    }));

  test("a deleted topic keeps all its values", () =>
    withMetrics(async ({ publisher, subscriber, settled, connectAdmin }) => {
      const { topic, send } = await publisher();
      const stream = (await subscriber({ topic })).receive();
      await send("a");
      await stream.count(1);
      await settled(topic);
      await using admin = connectAdmin();
      await admin.topics.delete(topic);
      expect(await settled(topic)).toEqual({ producers: 1, consumers: 1, in: 1, out: 1, lag: 0 });
    }));

  test.for([
    ["an exclusive subscription with its labels", Type.Exclusive, { redelivered: 1 }],
    ["a key-shared subscription without labels", Type.KeyShared, {}],
  ] as const)("counts a redelivery of %s", ([, type, labeled]) =>
    withMetrics(async ({ publisher, subscriber, settled, page, sleep }) => {
      const countUnlabeled = async () =>
        Number(/^danube_subscription_redelivery_total\{broker="\d+"\} (\d+)$/m.exec(await page())?.[1]);
      const before = await countUnlabeled();
      const { topic, send, sendOne } = await publisher();
      const consumer = await subscriber({ topic, type });
      const stream = consumer.receive();
      await send("a");
      for (const message of await stream.count(1)) {
        await consumer.nack(message);
      }
      // A real key-shared subscription redelivers only while further messages arrive.
      let published = 1;
      while (stream.texts().lastIndexOf("a") === 0 && published < 9) {
        await sleep(600);
        await sendOne("later", { key: String(published++) });
      }
      const { out, ...values } = await settled(topic);
      expect(out).toBe(published + 1);
      expect(values).toEqual({ producers: 1, consumers: 1, in: published, lag: 0, ...labeled });
      if (type === Type.KeyShared) {
        expect(await countUnlabeled()).toBe(before + 1);
      }
    }),
  );

  test("a non-reliable topic has counters, but no lag", () =>
    withMetrics(async ({ publisher, subscriber, settled }) => {
      const { topic, send } = await publisher("non-reliable");
      await send("unheard");
      await (await subscriber({ topic })).receive().accepted;
      await send("a", "b");
      expect(await settled(topic)).toEqual({ producers: 1, consumers: 1, in: 3, out: 2 });
    }));

  test("the admin client finds the metrics, and confirms a backlog", () =>
    withMetrics(async ({ publisher, subscriber, connectAdmin }) => {
      const { topic, send } = await publisher();
      const consumer = await subscriber({ topic, subscription: "shop/billing" });
      const stream = consumer.receive();
      await send(...numbered(50));
      await acknowledge(consumer, stream, 0, 20);
      await stream.count(30);
      await using admin = connectAdmin();
      expect(await admin.subscriptions.backlog(topic)).toEqual([
        { topic, subscription: "shop/billing", backlog: 30, estimate: 30, published: 50, delivered: 30 },
      ]);
    }));

  test("escapes label values", () =>
    withMetrics(async ({ publisher, subscriber, page }) => {
      const { topic } = await publisher();
      (await subscriber({ topic, subscription: 'a"b\\c' })).receive();
      expect(await page()).toContain(`,topic="${topic}",subscription="a\\"b\\\\c"} 1\n`);
    }));
});

const topic = "/default/orders";

scenario("serves and advertises no metrics by default", async (sim) => {
  const { cluster, admin } = await setUp(sim, { generation: "0.15", port: 6_650 });
  expect(cluster.metricsUrls).toEqual([]);
  expect(await admin.brokers.list()).toMatchObject([{ metricsAddress: "" }]);
  await expect(fetchPage(sim, "http://127.0.0.1:9040")).rejects.toThrow("ECONNREFUSED");
});

scenario("advertises the listen address of each broker's metrics", async (sim) => {
  const { cluster, admin } = await setUp(sim, { brokers: 2, host: "0.0.0.0", metrics: { port: 9_040 } });
  expect(cluster.metricsUrls).toEqual(["http://127.0.0.1:9040/metrics", "http://127.0.0.1:9041/metrics"]);
  const brokers = await admin.brokers.list();
  expect(brokers.map(({ metricsAddress }) => metricsAddress)).toEqual(["0.0.0.0:9040", "0.0.0.0:9041"]);
  expect(await fetchPage(sim, cluster.metricsUrls[1])).toContain(`{broker="${brokers[1]?.id}"} 0\n`);
});

scenario("a former owner keeps its last values until it restarts, and the new owner starts at 0", async (sim) => {
  const { cluster, danube } = await setUp(sim, { generation: "0.15", brokers: 2, metrics: true });
  const read = async (broker: number) => valuesOf(await fetchPage(sim, cluster.metricsUrls[broker]), topic);
  const { send } = await danube.createProducer({ topic, dispatch: "reliable" });
  const subscription = await danube.subscribe({ topic, subscription: "s" });
  void subscription.run(() => {});
  await Promise.all(numbered(5).map((text) => send(text)));
  await sim.sleep(1_000);
  const former = ownerOf(cluster, topic);
  await cluster.moveTopic(topic, 1 - former);
  await sim.sleep(10_000);
  await send("moved");
  await sim.sleep(1_000);
  expect(await read(former)).toEqual({ producers: 0, consumers: 0, in: 5, out: 5, lag: 0 });
  expect(await read(1 - former)).toEqual({ producers: 1, consumers: 1, in: 1, out: 1, lag: 0 });

  await cluster.kill(former);
  await expect(read(former)).rejects.toThrow("ECONNREFUSED");
  await cluster.restart(former);
  expect(await read(former)).toEqual({});
});

scenario("a suspended broker serves its metrics once it resumes", async (sim) => {
  const cluster = await sim.startCluster({ metrics: true });
  cluster.suspend(0);
  const page = fetchPage(sim, cluster.metricsUrls[0]);
  expect(await Promise.race([page, sim.sleep(5_000)])).toBeUndefined();
  cluster.resume(0);
  expect(await page).toContain("# TYPE danube_topic_messages_in_total counter\n");
});
