import type { Danube, DanubeEvent } from "@danube-messaging/client";
import type { EmbeddedBroker } from "../../src/testing/types.ts";
import type { Random } from "../unit/support/random.ts";
import type { BugWindows } from "./bug-windows.ts";
import type { HandledAccount, HandledLedger } from "./handled.ts";
import { acceptedBy, logOf } from "./held-against.ts";
import type { Account } from "./ledger.ts";
import { type Manner, type Publisher, startPublisher } from "./publisher.ts";
import { type Subscriber, startSubscriber } from "./subscriber.ts";
import type { Way } from "./ways-to-read.ts";
import type { World } from "./world.ts";

/** What a round came to. */
export interface Round {
  /** By the name of the manner. */
  readonly accounts: Readonly<Record<string, Account>>;
  /** By the name of the manner that published, and of the subscription. */
  readonly handled: Readonly<Record<string, HandledAccount>>;
  /** Messages that brokers have acknowledged, also those that came to be sent after the accounts. */
  readonly acknowledged: number;
  /** What was done, with its milliseconds. */
  readonly log: readonly string[];
}

export interface RoundOptions {
  danube: Danube;
  world: World;
  random: Random;
  /** Begins the names of its topics. */
  name: string;
  manners: readonly Manner[];
  /** The subscriptions that there are, each of one of the topics. Default: none. */
  ways?: readonly Way[];
  /** How long everything may take to settle and to be received after the troubles, in milliseconds. */
  settleMs: number;
  /** Tells the listener what the client tells. */
  listen(listener: (event: DanubeEvent) => void): void;
}

/** Makes troubles while `topics` (and partitions) are published to; all is well again when it resolves. */
export type Troubles = (topics: readonly string[], note: (line: string) => void) => Promise<void>;

/** Publishers wait for subscriptions that have so many messages before them. */
const maxBehind = 300;
/** Brokers with bugs lose what is more than 256 behind. What they have lost before does not count. */
const maxBehindWithBugs = 100;
/** How long it is published when all is well again. */
const calmMs = 1_500;

/**
 * Fresh topics, a producer of each manner, subscriptions, troubles, and the account of every message. After the troubles, and when everything has come, it
 * goes on for a while: nothing explains messages then that are handled twice.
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

  /** Publishes until `over`, no faster than it is handled. */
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
    note("everything is handled, and it goes on");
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
    note("all is well again");
    await running;
    if (subscribers.size > 0) {
      await goOn();
    }
    const accounts: Record<string, Account> = {};
    await Promise.all(
      [...publishers].map(async ([manner, publisher]) => {
        accounts[manner] = await publisher.account(settleMs);
        note(`the account of ${manner} is made`);
      }),
    );
    await ofAll((subscriber) => subscriber.settled(settleMs));
    note("everything is handled");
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
