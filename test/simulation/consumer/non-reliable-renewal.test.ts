import { expect } from "vitest";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

// After a health check times out, the consumer moves its stream to a new connection. The old one may still work.

const topic = "/default/prices";
const cases = ["shared", "exclusive"] as const;

async function start(sim: Simulation, type: (typeof cases)[number]) {
  const cluster = await sim.startCluster();
  await cluster.createTopic(topic, { dispatch: "non-reliable" });
  const { send } = await sim.spawn().connect().createProducer({ topic });
  const app = sim.spawn({ rttMs: 40, downMbit: 1 });
  const subscription = await app.connect().subscribe({ topic, subscription: "ticker", type });
  const sent: number[] = [];
  const received: number[] = [];
  void subscription.run(({ text }) => void received.push(Number(text())));
  const publishWhile = async (condition: () => boolean) => {
    for (; condition(); await sim.sleep(20)) {
      sent.push(sent.length);
      await send(String(sent.at(-1)).padEnd(200));
    }
  };
  const publishFor = (ms: number) => {
    const end = sim.now() + ms;
    return publishWhile(() => sim.now() < end);
  };
  await publishFor(1_000);
  const streams = cluster.calls("ReceiveMessages");
  const renewals = () => cluster.calls("ReceiveMessages") - streams;
  // Without the hang, the transport would fail the stream before a health check times out.
  const loseConnection = async () => {
    app.link.drop();
    const endHang = app.link.hang();
    await sim.sleep(15_000);
    endHang();
  };
  return { cluster, renewals, app, loseConnection, subscription, sent, received, publishFor, publishWhile };
}

scenario.slow.each(cases)("delivers every message in order after a link hangs (%s)", async (sim, type) => {
  const { renewals, app, sent, received, publishFor } = await start(sim, type);
  const endHang = app.link.hang();
  await publishFor(15_000);
  endHang();
  await publishFor(10_000);
  await sim.sleep(1_000);

  expect(renewals()).toBe(1);
  expect(received).toEqual(sent);
});

scenario.each(cases)("loses nothing more once a dead stream is replaced (%s)", async (sim, type) => {
  const { renewals, loseConnection, sent, received, publishFor, publishWhile } = await start(sim, type);
  await loseConnection();
  await publishWhile(() => renewals() === 0);
  const first = sent.length;
  await publishFor(2_000);
  await sim.sleep(100);

  expect(received.filter((number) => number >= first)).toEqual(sent.slice(first));
});

scenario.slow.each(cases)("resubscribes if the new stream fails to open (%s)", async (sim, type) => {
  const { cluster, loseConnection, sent, received, publishFor } = await start(sim, type);
  cluster.fault({ rpc: "ReceiveMessages", code: 14 });
  await loseConnection();
  await publishFor(15_000);
  await sim.sleep(100);

  expect(received.at(-1)).toBe(sent.at(-1));
});

scenario("close() during the renewal leaves the messages to others", async (sim) => {
  const { cluster, renewals, loseConnection, subscription, publishFor, publishWhile } = await start(sim, "shared");
  await loseConnection();
  await publishWhile(() => renewals() === 0);
  await sim.sleep(200);
  await subscription.close();
  await sim.sleep(2_000);
  const other = await sim.spawn().connect().subscribe({ topic, subscription: "ticker", type: "shared" });
  let count = 0;
  void other.run(() => void count++);
  const before = cluster.calls("SendMessage");
  await publishFor(1_000);

  expect(count).toBe(cluster.calls("SendMessage") - before);
});

scenario.each(cases)("reopens a silent stream after canceling the old one (%s)", async (sim, type) => {
  const { renewals, loseConnection, sent, received, publishFor } = await start(sim, type);
  await sim.sleep(100);
  await loseConnection();
  await sim.sleep(5_000);
  await publishFor(1_000);
  await sim.sleep(100);

  expect(renewals()).toBe(2);
  expect(received).toEqual(sent);
});
