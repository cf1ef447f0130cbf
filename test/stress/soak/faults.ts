import { sleep } from "../../../src/lib/timers.ts";
import type { Random } from "../../support/random.ts";
import type { Relay } from "../../support/relay.ts";
import type { Fixture } from "./fixture.ts";
import type { FaultInjector } from "./round.ts";

/** A temporary fault in brokers or in the network path to them. */
interface Fault {
  readonly name: string;
  /** The affected brokers, which no other fault may target at the same time. */
  readonly brokers: readonly number[];
  /** Resolves when the fault has ended. */
  run(): Promise<void>;
}

/** The state of the round that a fault is chosen for. */
interface FaultContext {
  readonly fixture: Fixture;
  /** The topics and partitions being published to, which can be moved between brokers. */
  readonly topics: readonly string[];
  /** The brokers without an active fault. */
  readonly free: readonly number[];
  readonly random: Random;
}

type FaultGenerator = (context: FaultContext) => Fault | undefined;

/** How long a fault waits for matching traffic. */
const waitMs = 3_000;

const randomBetween = (random: Random, from: number, to: number) => from + random.below(to - from);

/** Creates a fault that targets one broker or its relay. */
function toOne(create: (i: number, context: FaultContext) => Omit<Fault, "brokers">): FaultGenerator {
  return (context) => {
    const i = context.random.pick(context.free);
    return i === undefined ? undefined : { brokers: [i], ...create(i, context) };
  };
}

/** Creates a temporary network fault in one relay. */
function toRelay(name: string, begin: (relay: Relay) => unknown, end: (relay: Relay) => unknown): FaultGenerator {
  return toOne((i, { fixture, random }) => {
    const relay = fixture.relays[i] as Relay;
    const ms = randomBetween(random, 200, 2_500);
    return {
      name: `${name} ${i} for ${ms} ms`,
      async run() {
        await begin(relay);
        await sleep(ms);
        await end(relay);
      },
    };
  });
}

const commonFaults: readonly FaultGenerator[] = [
  toRelay(
    "freeze the connections to",
    (relay) => relay.freeze(true),
    (relay) => relay.freeze(false),
  ),
  toRelay(
    "refuse connections to",
    (relay) => relay.refuse(true),
    (relay) => relay.refuse(false),
  ),
  toRelay(
    "throttle the connections to",
    (relay) => relay.slow(20_000),
    (relay) => relay.slow(undefined),
  ),
  toOne((i, { fixture }) => ({ name: `cut the connections to ${i}`, run: async () => fixture.relays[i]?.cut() })),
  toOne((i, { fixture, random }) => {
    const direction = random.pick(["request", "response"] as const);
    const bytes = random.below(3_000);
    return {
      name: `cut a ${direction} of ${i} after ${bytes} bytes`,
      async run() {
        fixture.relays[i]?.cutWithin(direction, bytes);
        await sleep(waitMs);
        fixture.relays[i]?.cutWithin(direction, Number.POSITIVE_INFINITY);
      },
    };
  }),
  ({ fixture, topics, random }) => {
    const topic = random.pick(topics);
    return { name: `unload ${topic}`, brokers: [], run: () => fixture.unload(topic) };
  },
];

/** Suspends a broker process. Only for real brokers. */
const hangs: readonly FaultGenerator[] = [
  toOne((i, { fixture, random }) => {
    const ms = randomBetween(random, 200, 4_000);
    return {
      name: `stop ${i} for ${ms} ms`,
      async run() {
        fixture.stop?.(i);
        await sleep(ms);
        fixture.resume?.(i);
      },
    };
  }),
];

/** Kills brokers. Only for brokers that can be restarted. */
const crashFaults: readonly FaultGenerator[] = [
  toOne((i, { fixture, random }) => {
    const ms = random.pick([0, randomBetween(random, 100, 700), randomBetween(random, 900, 2_500)]);
    return { name: `kill ${i} for ${ms} ms`, run: () => killFor(fixture, [i], ms) };
  }),
  ({ fixture, free, random }) => {
    if (free.length < fixture.relays.length) {
      return undefined;
    }
    const ms = randomBetween(random, 0, 1_500);
    return { name: `kill all for ${ms} ms`, brokers: free, run: () => killFor(fixture, free, ms) };
  },
];

async function killFor(fixture: Fixture, indexes: readonly number[], ms: number): Promise<void> {
  await Promise.all(indexes.map((i) => fixture.kill?.(i)));
  await sleep(ms);
  await Promise.all(indexes.map((i) => fixture.restart?.(i)));
}

// biome-ignore format: frequent calls are repeated so that they fail more often
const callsThatFail = [
  "SendMessage", "SendMessage", "SendMessage", "CreateProducer", "TopicLookup",
  "Ack", "Ack", "Subscribe", "ReceiveMessages", "HealthCheck",
] as const;

/** Injects RPC faults. Only for embedded brokers. */
const onDemand: readonly FaultGenerator[] = [
  ({ fixture, random }) => {
    const rpc = random.pick(callsThatFail);
    const fault = random.pick([
      { drop: "request" },
      { drop: "response" },
      { code: 14, message: "upstream connect error or disconnect/reset before headers" },
      { delayMs: 1_200 },
    ] as const);
    const times = randomBetween(random, 1, 6);
    const name = `${times} times ${rpc}: ${JSON.stringify(fault)}`;
    return {
      name,
      brokers: [],
      async run() {
        const end = fixture.embedded?.fault({ rpc, times, ...fault });
        await sleep(waitMs);
        end?.();
      },
    };
  },
];

/** Picks the next fault. Returns `undefined` if it cannot be applied right now. */
function pickFault(context: FaultContext): Fault | undefined {
  const { fixture, random } = context;
  const possible = [
    ...commonFaults,
    ...(fixture.stop ? hangs : []),
    ...(fixture.kill ? crashFaults : []),
    ...(fixture.embedded ? onDemand : []),
  ];
  return random.pick(possible)(context);
}

/** Injects random faults for `ms` milliseconds. Faults can overlap, but each broker has at most one at a time. */
export function randomFaults(fixture: Fixture, random: Random, ms: number): FaultInjector {
  return async (topics, logLine) => {
    const end = Date.now() + ms;
    const busy = new Set<number>();
    const open: Promise<void>[] = [];
    const injectFault = async (fault: Fault): Promise<void> => {
      logLine(fault.name);
      for (const i of fault.brokers) {
        busy.add(i);
      }
      await fault.run().catch((error) => logLine(`${fault.name}: ${String(error)}`));
      for (const i of fault.brokers) {
        busy.delete(i);
      }
    };
    while (Date.now() < end) {
      await sleep(100 + random.below(900));
      const free = [...fixture.relays.keys()].filter((i) => !busy.has(i));
      const fault = pickFault({ fixture, topics, free, random });
      if (fault) {
        open.push(injectFault(fault));
      }
    }
    await Promise.all(open);
  };
}
