import type { Danube, DanubeEvent } from "@danube-messaging/client";
import type { EmbeddedBroker } from "../../src/testing/types.ts";
import type { Random } from "../unit/support/random.ts";
import type { BugWindows } from "./bug-windows.ts";
import type { World } from "./fixture.ts";
import type { HandledAccount, HandledLedger } from "./handled.ts";
import type { Account } from "./ledger.ts";
import { type Manner, type Publisher, startPublisher } from "./publisher.ts";
import type { Way } from "./read-modes.ts";
import { type Subscriber, startSubscriber } from "./subscriber.ts";
import { acceptedBy, logOf } from "./violations.ts";

/** The results of a round. */
export interface Round {
  /** Keyed by the name of the producer configuration. */
  readonly accounts: Readonly<Record<string, Account>>;
  /** Keyed by the names of the producer configuration and the subscription. */
  readonly handled: Readonly<Record<string, HandledAccount>>;
  /** Number of acknowledged messages, including those sent after `accounts` was computed. */
  readonly acknowledged: number;
  /** The round's actions, with timestamps in milliseconds. */
  readonly log: readonly string[];
}

export interface RoundOptions {
  danube: Danube;
  world: World;
  random: Random;
  /** Prefix of the topic names. */
  name: string;
  manners: readonly Manner[];
  /** The subscriptions to create, each on one of the topics. Default: none. */
  ways?: readonly Way[];
  /** Time allowed after the faults for all messages to settle and be received, in milliseconds. */
  settleMs: number;
  /** Registers a listener for the client's events. */
  listen(listener: (event: DanubeEvent) => void): void;
}

/** Injects faults while `topics` (including partitions) are published to. Resolves when all faults have ended. */
export type Troubles = (topics: readonly string[], note: (line: string) => void) => Promise<void>;

/** Publishers pause while a subscription lags by more than this many messages. */
const maxBehind = 300;
/** Brokers with bugs lose messages beyond a lag of 256. Messages that are already lost do not count as lag. */
const maxBehindWithBugs = 100;
/** Duration of the fault-free publishing phase. */
const calmMs = 1_500;

/**
 * Runs one round: creates topics, a producer per configuration and subscriptions, injects faults, and accounts for
 * every message. Once all messages are handled, a fault-free phase follows, in which duplicates are errors.
 */
export async function runRound(options: RoundOptions, troubles: Troubles): Promise<Round> {
  const { name, manners, settleMs, listen } = options;
  const begun = Date.now();
  const log: string[] = [];
  const elapsed = () => Date.now() - begun;
  const note = (line: string) => log.push(`${String(elapsed()).padStart(6)} ms  ${line}`);
  const publishers = new Map<string, Publisher>();
  const subscribers = new Map<string, Subscriber>();
  const all = (work: (publisher: Publisher) => Promise<void>) => Promise.all([...publishers.values()].map(work));
  const ofAll = <T>(work: (subscriber: Subscriber) => T) => Promise.all([...subscribers.values()].map(work));
  listen((event) => {
    for (const one of [...publishers.values(), ...subscribers.values()]) {
      one.note(event);
    }
  });

  async function subscribe(ways: readonly Way[]): Promise<void> {
    const { danube, random, world } = options;
    const first = random.below(manners.length);
    await Promise.all(
      ways.map(async (way, i) => {
        const manner = manners[(first + i) % manners.length] as Manner;
        const publisher = publishers.get(manner.name) as Publisher;
        const { topic, topics } = publisher;
        const isMarked = manner.options.deduplicate === true;
        const heldAgainst = (ledger: HandledLedger, bugs: BugWindows | undefined) =>
          bugs
            ? acceptedBy(publisher, ledger, bugs)
            : logOf(world.embedded as EmbeddedBroker, { topic, topics, isMarked }, way.name, ledger);
        const subscriber = await startSubscriber(
          { danube, random, topic, heldAgainst, world, isMarked, elapsed, note },
          way,
        );
        subscribers.set(`${manner.name}, ${way.name}`, subscriber);
      }),
    );
  }

  /** Publishes until `over` aborts, no faster than messages are handled. */
  const publish = (over: AbortSignal) =>
    all((publisher) => {
      const own = [...subscribers.values()].filter(({ topic }) => topic === publisher.topic);
      const limit = options.world.triggers ? maxBehindWithBugs : maxBehind;
      const before = own.map(({ handled }) => (options.world.triggers ? publisher.sent() - handled() : 0));
      return publisher.run(over, (sent) => own.some(({ handled }, i) => sent - handled() - (before[i] ?? 0) > limit));
    });

  async function goOn(): Promise<void> {
    await ofAll((subscriber) => subscriber.stay());
    const settled = await ofAll((subscriber) => subscriber.settled(settleMs));
    if (settled.includes(false)) {
      return;
    }
    await ofAll((subscriber) => subscriber.calm());
    note("all messages handled; starting the fault-free phase");
    await publish(AbortSignal.timeout(calmMs));
    await ofAll((subscriber) => subscriber.stay());
  }

  try {
    await Promise.all(
      manners.map(async (manner) => {
        publishers.set(manner.name, await startPublisher(options, `/default/${name}-${manner.name}`, manner));
      }),
    );
    await all((publisher) => publisher.watch());
    await subscribe(options.ways ?? []);
    const over = new AbortController();
    const running = publish(over.signal);
    try {
      await troubles(
        [...publishers.values()].flatMap(({ topics }) => topics),
        note,
      );
    } finally {
      over.abort();
    }
    note("all faults ended");
    await running;
    if (subscribers.size > 0) {
      await goOn();
    }
    const accounts: Record<string, Account> = {};
    await Promise.all(
      [...publishers].map(async ([manner, publisher]) => {
        accounts[manner] = await publisher.account(settleMs);
        note(`computed the results of ${manner}`);
      }),
    );
    await ofAll((subscriber) => subscriber.settled(settleMs));
    note("all messages handled");
    await ofAll((subscriber) => subscriber.close());
    const handled = Object.fromEntries([...subscribers].map(([what, subscriber]) => [what, subscriber.account()]));
    await all((publisher) => publisher.flush());
    const acknowledged = [...publishers.values()].reduce((sum, publisher) => sum + publisher.accepted().length, 0);
    return { accounts, handled, acknowledged, log };
  } finally {
    await ofAll((subscriber) => subscriber.close());
    await all((publisher) => publisher.close());
  }
}
