import {
  type ConnectOptions,
  type Danube,
  type Producer,
  type ProducerOptions,
  type Subscription,
  text,
} from "../../../src/entries/main.ts";
import type { LifetimeBrokers, LifetimeOptions } from "./network.ts";

/** The context that a scenario runs with. */
export interface Kit {
  readonly danube: Danube;
  readonly brokers: LifetimeBrokers;
  /** Passed to every call that accepts a signal. */
  readonly signal: AbortSignal;
  /** Records the outcome of a promise. Resolves with its value, or with `undefined` if it rejects. */
  did<T>(what: string, promise: Promise<T>): Promise<T | undefined>;
  /** The producer, once created. */
  producer?: Producer<string> | undefined;
  /** The subscription, once created. */
  subscription?: Subscription | undefined;
  /** Work for the next message handler to run. */
  readonly next: { work?: (() => unknown) | undefined };
}

export interface Scenario extends Omit<LifetimeOptions, "later"> {
  name: string;
  /** Exercises a new client without closing it. */
  program(kit: Kit): Promise<void>;
  /** Client options other than the broker URLs. */
  options?: Partial<ConnectOptions>;
  /** Makes every call wait for a slow token provider. */
  slowToken?: boolean;
  /** Milliseconds by which calls without a response may exceed their timeout. */
  slackMs?: number;
  /** Milliseconds for which background cleanup of abandoned work may continue. */
  tidyMs?: number;
  /** Verifies that the client still works after the act, if it is still open. */
  again?(danube: Danube): Promise<unknown>;
}

const topic = "/default/lifetime";
const elsewhere = [topic];

/** Covers the life cycle of a producer: create, send, flush, close. */
function publishes(options: Partial<ProducerOptions<string>> = {}, meanwhile: (kit: Kit) => void = () => {}) {
  return async (kit: Kit): Promise<void> => {
    const { danube, signal, did } = kit;
    kit.producer = await did("createProducer", danube.createProducer<string>({ topic, signal, ...options }));
    const { producer } = kit;
    if (!producer) {
      return;
    }
    await did("the first send", producer.send("0", { signal }));
    const sends = [1, 2, 3].map((n) => did(`send ${n}`, producer.send(String(n), { signal, key: String(n) })));
    meanwhile(kit);
    const ready = did("ready", producer.ready());
    await did("flush", producer.flush());
    await Promise.all([...sends, ready]);
    await did("the last send", producer.send("4", { signal }));
    // ready() grants capacity, but the producer closes before it is used.
    await Promise.all([did("ready for another", producer.ready()), did("close", producer.close())]);
    kit.producer = undefined;
  };
}

/** The calls that need no producer. */
async function calls({ danube, did }: Kit): Promise<void> {
  const { schemas } = danube;
  await did("ready", danube.ready());
  await did("register", schemas.register("s", { type: "string" }));
  await did("get", schemas.get(1n));
  await did("latest", schemas.latest("s"));
  await did("versions", schemas.versions("s"));
  await did("check", schemas.check("s", { type: "string" }));
  await did("setCompatibility", schemas.setCompatibility("s", "full"));
  await did("delete", schemas.delete("s", 2));
  await did("subjects", schemas.subjects());
  await did("configureTopic", schemas.configureTopic(topic, { subject: "s", policy: "warn" }));
  await did("validationPolicy", schemas.validationPolicy(topic, { policy: "none" }));
  await did("ofTopic", schemas.ofTopic(topic));
  await did("topicConfig", schemas.topicConfig(topic));
}

const killOwner = ({ brokers }: Kit) => brokers.killOwner(topic);

export const producers: readonly Scenario[] = [
  { name: "a new topic", program: publishes() },
  { name: "a topic on another broker, with a schema", elsewhere, program: publishes({ schema: text("s") }) },
  { name: "the first lookup fails", firstLookupFails: true, program: publishes() },
  { name: "the owner dies", elsewhere, program: publishes({}, killOwner) },
  { name: "the owner dies with many sends in flight", program: publishes({ order: "none" }, killOwner) },
  { name: "a slow token provider", slowToken: true, program: publishes() },
  { name: "an API key exchanged for a token", options: { apiKey: "key" }, program: publishes() },
  { name: "three partitions", program: publishes({ partitions: 3 }) },
  { name: "transports that ignore aborts", deaf: true, program: publishes({ partitions: 2 }) },
  {
    name: "transports that ignore aborts, with a slow token provider",
    deaf: true,
    slowToken: true,
    program: publishes(),
  },
];

export const others: readonly Scenario[] = [
  { name: "ready() and registry calls", elsewhere, program: calls },
  { name: "ready() and registry calls with a slow token provider", elsewhere, slowToken: true, program: calls },
  { name: "ready() and registry calls on Danube 0.4", elsewhere, options: { protocol: "0.4" }, program: calls },
  // Each of the two seeds may take one second longer than its timeout.
  {
    name: "ready() and registry calls over transports that ignore aborts",
    elsewhere,
    deaf: true,
    slackMs: 2_000,
    program: calls,
  },
];
