import type { Danube, DanubeEvent } from "@danube-messaging/client";
import type { EmbeddedBroker } from "../../../src/testing/types.ts";
import type { Random } from "../../support/random.ts";
import type { BugWindows } from "./bug-windows.ts";
import type { Fixture } from "./fixture.ts";
import type { HandledLedger, HandlingReport } from "./handled-ledger.ts";
import type { SendReport } from "./ledger.ts";
import { type ProducerConfig, type Publisher, startPublisher } from "./publisher.ts";
import type { ReadMode } from "./read-modes.ts";
import { type Subscriber, startSubscriber } from "./subscriber.ts";
import { acceptedBy, logOf } from "./violations.ts";

/** The results of a round. */
export interface Round {
  /** Keyed by the name of the producer configuration. */
  readonly reports: Readonly<Record<string, SendReport>>;
  /** Keyed by the names of the producer configuration and the subscription. */
  readonly handled: Readonly<Record<string, HandlingReport>>;
  /** Number of acknowledged messages, including those sent after `reports` was computed. */
  readonly acknowledged: number;
  /** The round's actions, with timestamps in milliseconds. */
  readonly log: readonly string[];
}

export interface RoundOptions {
  danube: Danube;
  fixture: Fixture;
  random: Random;
  /** Prefix of the topic names. */
  name: string;
  producerConfigs: readonly ProducerConfig[];
  /** The subscriptions to create, each on one of the topics. Default: none. */
  readModes?: readonly ReadMode[];
  /** Time allowed after the faults for all messages to settle and be received, in milliseconds. */
  settleMs: number;
  /** Registers a listener for the client's events. */
  listen(listener: (event: DanubeEvent) => void): void;
}

/** Injects faults while `topics` (including partitions) are published to. Resolves when all faults have ended. */
export type FaultInjector = (topics: readonly string[], logLine: (line: string) => void) => Promise<void>;

/** Publishers pause while a subscription lags by more than this many messages. */
const maxBehind = 300;
/** Duration of the fault-free publishing phase. */
const quietPeriodMs = 1_500;

/**
 * Runs one round: creates topics, a producer per configuration and subscriptions, injects faults, and accounts for
 * every message. Once all messages are handled, a fault-free phase follows, in which duplicates are errors.
 */
export async function runRound(options: RoundOptions, injectFaults: FaultInjector): Promise<Round> {
  const { name, producerConfigs, settleMs, listen } = options;
  const startedAt = Date.now();
  const log: string[] = [];
  const elapsed = () => Date.now() - startedAt;
  const logLine = (line: string) => log.push(`${String(elapsed()).padStart(6)} ms  ${line}`);
  const publishers = new Map<string, Publisher>();
  const subscribers = new Map<string, Subscriber>();
  const all = (fn: (publisher: Publisher) => Promise<void>) => Promise.all([...publishers.values()].map(fn));
  const mapSubscribers = <T>(fn: (subscriber: Subscriber) => T) => Promise.all([...subscribers.values()].map(fn));
  listen((event) => {
    for (const participant of [...publishers.values(), ...subscribers.values()]) {
      participant.recordEvent(event);
    }
  });

  async function subscribe(readModes: readonly ReadMode[]): Promise<void> {
    const { danube, random, fixture } = options;
    const first = random.below(producerConfigs.length);
    await Promise.all(
      readModes.map(async (readMode, i) => {
        const config = producerConfigs[(first + i) % producerConfigs.length] as ProducerConfig;
        const publisher = publishers.get(config.name) as Publisher;
        const { topic, topics } = publisher;
        const isDeduplicated = config.options.deduplicate !== false;
        const createOracle = (ledger: HandledLedger, bugs: BugWindows | undefined) =>
          bugs
            ? acceptedBy(publisher, ledger, bugs)
            : logOf(fixture.embedded as EmbeddedBroker, { topic, topics, isDeduplicated }, readMode.name, ledger);
        const subscriber = await startSubscriber(
          { danube, random, topic, createOracle, fixture, isDeduplicated, elapsed, logLine },
          readMode,
        );
        subscribers.set(`${config.name}, ${readMode.name}`, subscriber);
      }),
    );
  }

  /** Publishes until `stopSignal` aborts, no faster than messages are handled. */
  const publish = (stopSignal: AbortSignal) =>
    all((publisher) => {
      const topicSubscribers = [...subscribers.values()].filter(({ topic }) => topic === publisher.topic);
      // Messages that a bug has lost do not count as lag.
      const before = topicSubscribers.map(({ handled }) =>
        options.fixture.triggers ? publisher.sent() - handled() : 0,
      );
      return publisher.run(stopSignal, (sent) =>
        topicSubscribers.some(({ handled }, i) => sent - handled() - (before[i] ?? 0) > maxBehind),
      );
    });

  async function settle(): Promise<void> {
    await mapSubscribers((subscriber) => subscriber.stopChurn());
    const settled = await mapSubscribers((subscriber) => subscriber.settled(settleMs));
    if (settled.includes(false)) {
      return;
    }
    await mapSubscribers((subscriber) => subscriber.markFaultsEnded());
    logLine("all messages handled; starting the fault-free phase");
    await publish(AbortSignal.timeout(quietPeriodMs));
    await mapSubscribers((subscriber) => subscriber.stopChurn());
  }

  try {
    await Promise.all(
      producerConfigs.map(async (config) => {
        publishers.set(config.name, await startPublisher(options, `/default/${name}-${config.name}`, config));
      }),
    );
    await all((publisher) => publisher.watch());
    await subscribe(options.readModes ?? []);
    const controller = new AbortController();
    const running = publish(controller.signal);
    try {
      await injectFaults(
        [...publishers.values()].flatMap(({ topics }) => topics),
        logLine,
      );
    } finally {
      controller.abort();
    }
    logLine("all faults ended");
    await running;
    if (subscribers.size > 0) {
      await settle();
    }
    const reports: Record<string, SendReport> = {};
    await Promise.all(
      [...publishers].map(async ([configName, publisher]) => {
        reports[configName] = await publisher.report(settleMs);
        logLine(`computed the results of ${configName}`);
      }),
    );
    await mapSubscribers((subscriber) => subscriber.settled(settleMs));
    logLine("all messages handled");
    await mapSubscribers((subscriber) => subscriber.close());
    const handled = Object.fromEntries([...subscribers].map(([name, subscriber]) => [name, subscriber.report()]));
    await all((publisher) => publisher.flush());
    const acknowledged = [...publishers.values()].reduce((sum, publisher) => sum + publisher.accepted().length, 0);
    return { reports, handled, acknowledged, log };
  } finally {
    await mapSubscribers((subscriber) => subscriber.close());
    await all((publisher) => publisher.close());
  }
}
