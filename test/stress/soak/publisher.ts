import type { Danube, DanubeError, DanubeEvent, Producer, ProducerOptions } from "@danube-messaging/client";
import { sleep } from "../../../src/lib/timers.ts";
import type { Random } from "../../support/random.ts";
import type { Fixture, TopicWatcher } from "./fixture.ts";
import { type AcceptedSend, Ledger, type SendReport } from "./ledger.ts";

/** A producer configuration, and the errors that its sends may return during faults. */
export interface ProducerConfig {
  readonly name: string;
  readonly options: Omit<ProducerOptions, "topic">;
  /** Whether to abort a send occasionally. */
  readonly aborts?: boolean;
  mayFail(error: DanubeError): boolean;
}

const longTimeouts = { sendTimeoutMs: 90_000, mayFail: () => false };
const { sendTimeoutMs, mayFail } = longTimeouts;

/** Every send must have settled after this time. */
const settledMs = sendTimeoutMs + 10_000;

/** Reliable producers that cover every ordering mode. */
export const producerConfigs: readonly ProducerConfig[] = [
  { name: "ordered", options: { dispatch: "reliable", sendTimeoutMs }, mayFail },
  { name: "keyed", options: { dispatch: "reliable", order: "key", partitions: 3, sendTimeoutMs }, mayFail },
  { name: "parallel", options: { dispatch: "reliable", order: "none", deduplicate: false, sendTimeoutMs }, mayFail },
  { name: "partitioned", options: { dispatch: "reliable", partitions: 2, sendTimeoutMs }, mayFail },
  { name: "marked", options: { dispatch: "reliable", order: "none", sendTimeoutMs }, mayFail },
  {
    name: "once",
    options: { dispatch: "reliable", order: "none", resend: "never", sendTimeoutMs },
    mayFail: ({ code, outcome }) => code === "UNAVAILABLE" && outcome === "unknown",
  },
  {
    name: "hasty",
    options: { dispatch: "reliable", sendTimeoutMs: 400 },
    aborts: true,
    mayFail: ({ code }) => code === "TIMEOUT" || code === "CANCELED" || code === "QUEUE_FULL",
  },
];

/** Minimum number of messages for a meaningful result. A slow machine may not send this many during the faults. */
const minSends = 20;

/** A producer that publishes numbered messages and tracks their results. */
export interface Publisher {
  readonly topic: string;
  /** The topic, or its partitions. */
  readonly topics: readonly string[];
  recordEvent(event: DanubeEvent): void;
  /** Starts receiving the topic's messages. */
  watch(): Promise<void>;
  /** Publishes at least {@link minSends} messages, until `stopSignal` aborts. Pauses while `isFull` returns true. */
  run(stopSignal: AbortSignal, isFull: (sent: number) => boolean): Promise<void>;
  sent(): number;
  accepted(): readonly AcceptedSend[];
  /** Publishes one more message. */
  nudge(): void;
  flush(): Promise<void>;
  /** Waits for all sends to settle, and up to `limitMs` for their messages to be received. Returns the results. */
  report(limitMs: number): Promise<SendReport>;
  close(): Promise<void>;
}

export async function startPublisher(
  { danube, fixture, random }: { danube: Danube; fixture: Fixture; random: Random },
  topic: string,
  config: ProducerConfig,
): Promise<Publisher> {
  const { options, aborts } = config;
  const ledger = new Ledger({ order: options.order ?? "partition", resend: options.resend ?? "always" });
  const producer: Producer = await danube.createProducer({ topic, createTimeoutMs: 90_000, ...options });
  const topics = options.partitions
    ? Array.from({ length: options.partitions }, (_, i) => `${topic}-part-${i}`)
    : [topic];
  const violations: string[] = [];
  let watcher: TopicWatcher | undefined;

  async function send(): Promise<void> {
    const key = random.below(4) === 0 ? undefined : `key-${random.below(5)}`;
    const aborting = aborts && random.below(20) === 0 ? new AbortController() : undefined;
    const sending = producer.send(ledger.next(), { ...(key && { key }), ...(aborting && { signal: aborting.signal }) });
    if (aborting) {
      setTimeout(() => aborting.abort(), random.below(30));
    }
    sending.catch((error: DanubeError) => {
      if (!config.mayFail(error)) {
        violations.push(`a send failed: ${error.code}, ${error.outcome}: ${error.message}`);
      }
    });
    void ledger.follow(sending, key);
  }

  return {
    topic,
    topics,
    recordEvent(event) {
      if ("topic" in event && topics.includes(event.topic)) {
        ledger.recordEvent(event);
      }
    },
    async watch() {
      watcher = await fixture.watch(topics);
    },
    async run(stopSignal, isFull) {
      const { maxAhead = Number.POSITIVE_INFINITY } = fixture;
      const shouldContinue = () => !stopSignal.aborted || ledger.count() < minSends;
      while (shouldContinue()) {
        await producer.ready();
        for (let burst = random.below(8); burst >= 0 && shouldContinue(); burst--) {
          void send();
        }
        await sleep(random.below(30));
        while (!stopSignal.aborted && ledger.count() - (watcher?.received().length ?? 0) > maxAhead) {
          await sleep(5);
        }
        while (!stopSignal.aborted && isFull(ledger.count())) {
          await sleep(50);
        }
      }
    },
    sent: () => ledger.count(),
    accepted: () => ledger.accepted(),
    nudge: () => void send(),
    flush: () => producer.flush(),
    async report(limitMs) {
      const flushed = new AbortController();
      await Promise.race([producer.flush().then(() => flushed.abort()), sleep(settledMs, flushed.signal)]);
      if (!flushed.signal.aborted) {
        violations.push(`not settled after ${settledMs} ms`);
      }
      const limit = Date.now() + limitMs;
      const received = () => watcher?.received() ?? [];
      const buildReport = () => ledger.report(received());
      // Acknowledged messages may still be in flight to the consumer.
      while (buildReport().lost.length > 0 && Date.now() < limit) {
        await sleep(100);
      }
      // Take the snapshot first, because counting the log publishes more messages.
      const [result, receivedCount] = [buildReport(), received().length];
      if (result.lost.length > 0) {
        const logged = (await watcher?.logged?.(() => void send()).catch(() => 0)) ?? 0;
        result.undelivered = Math.max(0, Math.min(result.lost.length, logged - receivedCount));
        await producer.flush();
      }
      return { ...result, violations: [...violations, ...result.violations] };
    },
    async close() {
      await watcher?.close();
      await producer.close({ timeoutMs: 0 });
    },
  };
}
