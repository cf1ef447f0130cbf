import type {
  Danube,
  Message,
  Producer,
  ProducerOptions,
  SendOptions,
  SubscribeOptions,
} from "../../../../src/entries/main.ts";
import type { BrokerOptions } from "../../../../src/entries/testing.ts";
import type { LinkShape } from "../../harness/link.ts";
import type { ClientOptions } from "../../harness/process.ts";
import type { Simulation } from "../../harness/simulation.ts";

export const topic = "/default/orders";

export const listing = (...names: string[]): Partial<ProducerOptions> => ({
  subscriptions: names.map((name) => ({ name })),
});

interface Sender {
  app: ReturnType<Simulation["spawn"]>;
  danube: Danube;
  producer: Producer;
  send(options?: SendOptions): Promise<void>;
  loop(total: number, pauseMs?: number): Promise<void>;
  all(total: number): Promise<unknown>;
  paced(total: number): Promise<void>;
  /** Sends like a server, whose requests arrive however long the earlier ones take. */
  serve(perSecond: number, total: number): Promise<unknown>;
  longestWaitMs(): number;
  warnings(): string[];
}

interface Service {
  /** How long the handler takes. */
  ms: number | ((message: Message) => number);
  seen: Set<string>;
  stop(): Promise<void>;
  /** Resolves with the number of sent messages that it has not handled, once it has stopped receiving. */
  missing(): Promise<number>;
}

/** Each producer and consumer has a process of its own. */
interface Fixture {
  cluster: Awaited<ReturnType<Simulation["startCluster"]>>;
  sent: Set<string>;
  produce(options?: Partial<ProducerOptions>, client?: ClientOptions, link?: LinkShape): Promise<Sender>;
  consume(subscription: string, ms?: number, options?: Partial<SubscribeOptions>): Promise<Service>;
}

/** Starts a Danube 0.15 that serves metrics, and loses messages beyond its backlog limit. */
export async function start(sim: Simulation, broker: BrokerOptions = {}, partitions?: number): Promise<Fixture> {
  const cluster = await sim.startCluster({ generation: "0.15", faults: ["lag-is-lost"], metrics: true, ...broker });
  await cluster.createTopic(topic, { dispatch: "reliable", partitions });
  const sent = new Set<string>();
  let count = 0;

  async function produce(options: Partial<ProducerOptions> = {}, client: ClientOptions = {}, link?: LinkShape) {
    const app = sim.spawn(link);
    const danube = app.connect({ metrics: cluster.metricsUrls, ...client });
    const producer = await danube.createProducer({ topic, ...options });
    const waits: number[] = [];

    async function send(sendOptions?: SendOptions): Promise<void> {
      const [text, startedAt] = [String(count++), sim.now()];
      await producer.send(text, { key: `tenant-${count % 50}`, ...sendOptions });
      sent.add(text);
      waits.push(sim.now() - startedAt);
    }

    return {
      app,
      danube,
      producer,
      send,
      async loop(total: number, pauseMs = 0) {
        for (let i = 0; i < total; i++) {
          await send();
          await (pauseMs > 0 && sim.sleep(pauseMs));
        }
      },
      all: (total: number) => Promise.all(Array.from({ length: total }, () => send())),
      async paced(total: number) {
        const sends = [];
        for (let i = 0; i < total; i++) {
          await producer.ready();
          sends.push(send());
        }
        await Promise.all(sends);
      },
      serve: (perSecond: number, total: number) =>
        Promise.all(Array.from({ length: total }, (_, i) => sim.sleep((i * 1_000) / perSecond).then(() => send()))),
      longestWaitMs: () => Math.max(...waits),
      warnings: () => app.warnings().map(({ code, message }) => `${code}: ${message}`),
    };
  }

  async function consume(subscription: string, ms = 0, options: Partial<SubscribeOptions> = {}) {
    const danube = sim.spawn().connect();
    const seen = new Set<string>();
    const service: Service = {
      ms,
      seen,
      stop: () => danube.close({ timeoutMs: 100 }),
      async missing() {
        for (let size = -1; size !== seen.size; await sim.sleep(20_000)) {
          size = seen.size;
        }
        return [...sent].filter((text) => !seen.has(text)).length;
      },
    };
    const consumer = await danube.subscribe({ topic, subscription, ...options });
    void consumer.run(
      async (message) => {
        await sim.sleep(typeof service.ms === "number" ? service.ms : service.ms(message));
        seen.add(message.text());
      },
      { retries: 0 },
    );
    return service;
  }

  return { cluster, sent, produce, consume };
}

/** Matches the warning that names a subscription, and the reason for which sends stopped waiting. */
export function gaveUp(subscription: string, reason: string): RegExp {
  return new RegExp(`^SLOW_CONSUMER: subscription ${subscription} is about \\d+ messages behind .* because ${reason}`);
}
