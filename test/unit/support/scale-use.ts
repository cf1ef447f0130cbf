import process from "node:process";
import { connect, type Danube, type Producer } from "../../../src/entries/main.ts";
import { heldBytes } from "./held-bytes.ts";
import { type SimulatedBrokers, simulatedBrokers } from "./simulated-brokers.ts";

// Clients of a small and a large cluster, shared by the tests and by the longer runs in bench/.

export interface Scale {
  brokers: number;
  topics: number;
}

/** Both scales have the same number of topics per broker. */
export const small: Scale = { brokers: 10, topics: 100 };
export const large: Scale = { brokers: 1_000, topics: 10_000 };

/** Brokers on which the topics are spread evenly. */
interface SimulatedCluster extends SimulatedBrokers {
  readonly seeds: readonly string[];
  readonly topics: readonly string[];
  /** The URLs of the live brokers, sorted. */
  alive(): string[];
  /** Moves a topic to the next live broker. */
  move(topic: string): void;
  /** Moves the topics of dead brokers. */
  failOver(): void;
  moves(): number;
}

function simulatedCluster(count: number, topicCount: number): SimulatedCluster {
  const urls = Array.from({ length: count }, (_, i) => `http://broker-${i}:6650`);
  // Equal lengths ensure that no name is a prefix of another.
  const topics = Array.from({ length: topicCount }, (_, i) => `/default/topic-${String(i).padStart(6, "0")}`);
  // Calls take one microtask, which is long enough for a broker to die mid-call.
  const brokers = simulatedBrokers({
    urls,
    isPatient: true,
    travel: (_, arrive) => void Promise.resolve().then(() => arrive()()),
  });
  const { owners, down } = brokers;
  topics.forEach((topic, i) => void owners.set(topic, urls[i % count] as string));
  let moves = 0;
  function move(topic: string): void {
    const later = urls.slice(urls.indexOf(owners.get(topic) as string) + 1);
    brokers.unload(topic);
    owners.set(topic, [...later, ...urls].find((url) => !down.has(url)) as string);
    moves++;
  }
  return {
    ...brokers,
    seeds: [0, 1, 2].map((part) => urls[Math.floor((part * count) / 3)] as string),
    topics,
    alive: () => urls.filter((url) => !down.has(url)).sort(),
    move,
    failOver: () => [...down].flatMap(brokers.topicsOf).forEach(move),
    moves: () => moves,
  };
}

export interface ScaledClient {
  danube: Danube;
  cluster: SimulatedCluster;
  /** One for each topic. */
  producers: Producer[];
}

/** A client with a producer on every topic, each of which has sent a message. */
export async function scaledClient(
  { brokers, topics }: Scale,
  cluster: SimulatedCluster = simulatedCluster(brokers, topics),
): Promise<ScaledClient> {
  const danube = connect({ brokers: cluster.seeds, transport: cluster.transport, onEvent() {} });
  const producers: Producer[] = [];
  for (let i = 0; i < topics; i += atOnce) {
    const some = cluster.topics.slice(i, i + atOnce);
    producers.push(...(await Promise.all(some.map((topic) => danube.createProducer({ topic })))));
  }
  await sendInTurn(producers, topics);
  return { danube, cluster, producers };
}

/** Number of messages in flight. Independent of the topic count, so that it does not affect the comparison. */
const atOnce = 100;

/** Sends `messages` messages round-robin, starting with the first producer. */
async function sendInTurn(producers: readonly Producer[], messages: number): Promise<void> {
  for (let i = 0; i < messages; i += atOnce) {
    const from = i % producers.length;
    await Promise.all(producers.slice(from, from + atOnce).map(({ send }) => send(payload)));
  }
}

const payload = new Uint8Array(1024);

/** Sends `messages` messages and returns the CPU time per send, in microseconds. */
export async function cpuMicros(producers: readonly Producer[], messages: number): Promise<number> {
  const before = process.cpuUsage();
  await sendInTurn(producers, messages);
  const { user, system } = process.cpuUsage(before);
  return (user + system) / messages;
}

export interface ScaledClients {
  clients: readonly ScaledClient[];
  /** The producers of all clients. */
  producers: readonly Producer[];
  /** Measures the retained bytes per topic. */
  bytesPerTopic(): Promise<number>;
  close(): Promise<void>;
}

/** Creates `count` identical clients, each with its own cluster. */
export async function scaledClients(count: number, scale: Scale): Promise<ScaledClients> {
  const clusters = Array.from({ length: count }, () => simulatedCluster(scale.brokers, scale.topics));
  const before = await heldBytes();
  const clients: ScaledClient[] = [];
  for (const cluster of clusters) {
    clients.push(await scaledClient(scale, cluster));
  }
  return {
    clients,
    producers: clients.flatMap(({ producers }) => producers),
    bytesPerTopic: async () => ((await heldBytes()) - before) / (count * scale.topics),
    async close() {
      await Promise.all(clients.map(({ danube }) => danube.close()));
    },
  };
}
