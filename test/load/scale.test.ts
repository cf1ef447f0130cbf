import { afterEach, describe, expect, test, vi } from "vitest";
import { type Scale, type ScaledClient, scaledClient, scaledClients, small } from "../unit/support/scale-use.ts";
import { virtualTime } from "../unit/support/virtual-time.ts";

// Compares the client's cost per topic on a large and a small cluster. `npm run bench -- scale` measures the cost of a
// send.

const large: Scale = { brokers: 200, topics: 2_000 };

afterEach(() => void vi.useRealTimers());

describe.each([small, large])("$topics topics on $brokers brokers", ({ brokers, topics }) => {
  test("uses one lookup per topic and one transport per broker", async () => {
    const time = virtualTime();
    const { danube, cluster } = await scaledClient({ brokers, topics });
    expect(danube.status().counters).toMatchObject({ lookups: topics, transports: brokers });
    expect(cluster.calls("CreateProducer")).toBe(topics);
    expect(cluster.calls("SendMessage")).toBe(topics);
    expect(cluster.calls("TopicPartitions")).toBe(topics);
    // Each lookup queries a seed and the owner that it returns. Each broker's protocol version is probed once.
    expect(cluster.calls() - cluster.calls("TopicPartitions")).toBeLessThanOrEqual(4 * topics + brokers);
    expect(cluster.open()).toEqual(cluster.alive());
    // The third timer monitors stalls, and stops two samples after the last message.
    expect(time.timers()).toBeLessThanOrEqual(3);
    await time.advance(2_000);
    expect(time.timers()).toBeLessThanOrEqual(2);
    await danube.close();
    expect(cluster.open()).toEqual([]);
    expect(time.timers()).toBe(0);
  });

  test("repeats the lookup only for topics that moved", async () => {
    const { client, time, since } = await begin({ brokers, topics });
    const moved = client.cluster.topics.filter((_, number) => number % 10 === 0);
    moved.forEach(client.cluster.move);
    await time.until(sendOnAll(client), 60_000);
    expect(since()).toMatchObject({
      ...{ lookups: moved.length, transports: 0 },
      ...{ CreateProducer: moved.length, SendMessage: topics + moved.length },
    });
    await client.danube.close();
  });

  test("releases the transport of a broker that crashes during sends", async () => {
    const { client, time, since } = await begin({ brokers, topics });
    const { danube, cluster } = client;
    const { lost, dead } = deaths(client);
    const sends = sendOnAll(client);
    dead.forEach(cluster.kill);
    cluster.failOver();
    await time.until(sends, 60_000);
    expect(lost.length).toBeGreaterThanOrEqual(topics / 20);
    expect(since()).toMatchObject({ lookups: lost.length, CreateProducer: lost.length });
    expect(cluster.open()).toEqual(cluster.alive());
    const connections = danube.status().connections.map(({ url }) => url);
    expect(connections.sort()).toEqual(cluster.alive());
    await danube.close();
  });

  test("limits lookup traffic while topics have no owner", async () => {
    const { client, time, since } = await begin({ brokers, topics });
    const { cluster } = client;
    const { lost, dead } = deaths(client);
    dead.forEach(cluster.kill);
    const sends = sendOnAll(client);
    await time.advance(35_000);
    const { lookups, calls } = since();
    // The backoff levels off at 1 to 2 s.
    expect(lookups / lost.length).toBeLessThan(45);
    // Besides the sends: the seed that redirects to the dead broker, the dead broker, the other two seeds, and
    // TopicPartitions.
    expect((calls - topics) / lookups).toBeLessThanOrEqual(5);
    cluster.failOver();
    await time.until(sends, 60_000);
    expect(cluster.open()).toEqual(cluster.alive());
    await client.danube.close();
  });

  test("performs at most one lookup per topic move", async () => {
    const { client, time, since } = await begin({ brokers, topics });
    const { cluster } = client;
    for (let round = 0; round < 5; round++) {
      const sends = sendOnAll(client);
      cluster.topics.filter((_, number) => number % 7 === round).forEach(cluster.move);
      cluster.kill(cluster.alive()[round] as string);
      cluster.failOver();
      await time.until(sends, 60_000);
    }
    expect(cluster.moves()).toBeGreaterThan((5 * topics) / 8);
    expect(since().lookups).toBeLessThanOrEqual(cluster.moves());
    // Some topics moved twice between sends.
    expect(since().lookups).toBeGreaterThan(cluster.moves() / 2);
    await client.danube.close();
  });
});

test("uses the same amount of memory per topic for 100 and 2,000 topics", async () => {
  const held = async (count: number, scale: Scale) => {
    const time = virtualTime();
    const clients = await scaledClients(count, scale);
    const sent = await clients.bytesPerTopic();
    await time.advance(130_000);
    const idle = await clients.bytesPerTopic();
    await clients.close();
    vi.useRealTimers();
    return { sent, idle };
  };
  // Warm up the JIT compiler.
  await held(10, small);
  const measured: string[] = [];
  // Garbage collection is sometimes late, so retry. A real leak fails every attempt.
  for (let turn = 0; turn < 3; turn++) {
    // Use the same total number of topics, so that fixed overhead has the same weight in both.
    const [one, other] = [await held(large.topics / small.topics, small), await held(1, large)];
    // Below 500 bytes the measurement is invalid: older garbage was collected during it.
    if (one.idle > 500 && other.sent <= 1.2 * one.sent && other.idle <= 1.2 * one.idle) {
      return;
    }
    measured.push(`${other.sent} and ${one.sent} bytes after sending, ${other.idle} and ${one.idle} when idle`);
  }
  expect.fail(measured.join("; "));
});

/** Creates a client with all its producers. `since` returns the counter increments from that point. */
async function begin(scale: Scale) {
  const time = virtualTime();
  const client = await scaledClient(scale);
  const { danube, cluster } = client;
  const counts = () => {
    const { lookups, transports } = danube.status().counters;
    const [CreateProducer, SendMessage] = [cluster.calls("CreateProducer"), cluster.calls("SendMessage")];
    return { lookups, transports, calls: cluster.calls(), CreateProducer, SendMessage };
  };
  const before = counts();
  const since = () => {
    const now = counts();
    for (const name of Object.keys(now) as (keyof typeof now)[]) {
      now[name] -= before[name];
    }
    return now;
  };
  return { client, time, since };
}

/** Sends one message to every topic concurrently. Rejects if any send fails. */
function sendOnAll({ producers }: ScaledClient): Promise<unknown> {
  return Promise.all(producers.map(({ send }) => send("x")));
}

/** Selects every twentieth broker and one seed, and returns them with their topics. */
function deaths({ cluster }: ScaledClient): { dead: string[]; lost: string[] } {
  const dead = cluster.alive().filter((url, i) => i % 20 === 0 || url === cluster.seeds[1]);
  return { dead, lost: dead.flatMap(cluster.topicsOf) };
}
