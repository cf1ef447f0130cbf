import { sleep } from "../../src/lib/timers.ts";
import type { Random } from "../unit/support/random.ts";
import type { World } from "./fixture.ts";
import type { Relay } from "./relay.ts";
import type { Troubles } from "./round.ts";

/** A temporary fault in brokers or in the network path to them. */
interface Trouble {
  readonly name: string;
  /** The affected brokers, which no other fault may target at the same time. */
  readonly brokers: readonly number[];
  /** Resolves when the fault has ended. */
  run(): Promise<void>;
}

/** The state of the round that a fault is chosen for. */
interface Scene {
  readonly world: World;
  /** The topics and partitions being published to, which can be moved between brokers. */
  readonly topics: readonly string[];
  /** The brokers without an active fault. */
  readonly free: readonly number[];
  readonly random: Random;
}

type Draw = (scene: Scene) => Trouble | undefined;

/** How long a fault waits for matching traffic. */
const waitMs = 3_000;

const some = (random: Random, from: number, to: number) => from + random.below(to - from);

/** Creates a fault that targets one broker or its relay. */
function toOne(make: (i: number, scene: Scene) => Omit<Trouble, "brokers">): Draw {
  return (scene) => {
    const i = scene.random.pick(scene.free);
    return i === undefined ? undefined : { brokers: [i], ...make(i, scene) };
  };
}

/** Creates a temporary network fault in one relay. */
function toRelay(name: string, begin: (relay: Relay) => unknown, end: (relay: Relay) => unknown): Draw {
  return toOne((i, { world, random }) => {
    const relay = world.relays[i] as Relay;
    const ms = some(random, 200, 2_500);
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

const always: readonly Draw[] = [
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
  toOne((i, { world }) => ({ name: `cut the connections to ${i}`, run: async () => world.relays[i]?.cut() })),
  toOne((i, { world, random }) => {
    const way = random.pick(["request", "response"] as const);
    const bytes = random.below(3_000);
    return {
      name: `cut a ${way} of ${i} after ${bytes} bytes`,
      async run() {
        world.relays[i]?.cutWithin(way, bytes);
        await sleep(waitMs);
        world.relays[i]?.cutWithin(way, Number.POSITIVE_INFINITY);
      },
    };
  }),
  ({ world, topics, free, random }) => {
    const topic = random.pick(topics);
    const brokers = world.unloadsAlone ? [...world.relays.keys()] : [];
    return free.length < brokers.length
      ? undefined
      : { name: `unload ${topic}`, brokers, run: () => world.unload(topic) };
  },
];

/** Suspends a broker process. Only for real brokers. */
const hangs: readonly Draw[] = [
  toOne((i, { world, random }) => {
    const ms = some(random, 200, 4_000);
    return {
      name: `stop ${i} for ${ms} ms`,
      async run() {
        world.stop?.(i);
        await sleep(ms);
        world.resume?.(i);
      },
    };
  }),
];

/** Kills brokers. Only for brokers that can be restarted. */
const deaths: readonly Draw[] = [
  toOne((i, { world, random }) => {
    const ms = random.pick([0, some(random, 100, 700), some(random, 900, 2_500)]);
    return { name: `kill ${i} for ${ms} ms`, run: () => killFor(world, [i], ms) };
  }),
  ({ world, free, random }) => {
    if (free.length < world.relays.length) {
      return undefined;
    }
    const ms = some(random, 0, 1_500);
    return { name: `kill all for ${ms} ms`, brokers: free, run: () => killFor(world, free, ms) };
  },
];

async function killFor(world: World, which: readonly number[], ms: number): Promise<void> {
  await Promise.all(which.map((i) => world.kill?.(i)));
  await sleep(ms);
  await Promise.all(which.map((i) => world.restart?.(i)));
}

// biome-ignore format: frequent calls are repeated so that they fail more often
const callsThatFail = [
  "SendMessage", "SendMessage", "SendMessage", "CreateProducer", "TopicLookup",
  "Ack", "Ack", "Subscribe", "ReceiveMessages", "HealthCheck",
] as const;

/** Injects RPC faults. Only for embedded brokers. */
const onDemand: readonly Draw[] = [
  ({ world, random }) => {
    const rpc = random.pick(callsThatFail);
    const how = random.pick([
      { drop: "request" },
      { drop: "response" },
      { code: 14, message: "upstream connect error or disconnect/reset before headers" },
      { delayMs: 1_200 },
    ] as const);
    const times = some(random, 1, 6);
    const name = `${times} times ${rpc}: ${JSON.stringify(how)}`;
    return {
      name,
      brokers: [],
      async run() {
        const end = world.embedded?.fault({ rpc, times, ...how });
        await sleep(waitMs);
        end?.();
      },
    };
  },
];

/** Picks the next fault. Returns `undefined` if it cannot be applied right now. */
function drawTrouble(scene: Scene): Trouble | undefined {
  const { world, random } = scene;
  const possible = [
    ...always,
    ...(world.stop ? hangs : []),
    ...(world.kill ? deaths : []),
    ...(world.embedded ? onDemand : []),
  ];
  return random.pick(possible)(scene);
}

/** Injects random faults for `ms` milliseconds. Faults can overlap, but each broker has at most one at a time. */
export function randomTroubles(world: World, random: Random, ms: number): Troubles {
  return async (topics, note) => {
    const end = Date.now() + ms;
    const busy = new Set<number>();
    const open: Promise<void>[] = [];
    const suffer = async (trouble: Trouble): Promise<void> => {
      note(trouble.name);
      for (const i of trouble.brokers) {
        busy.add(i);
      }
      await trouble.run().catch((error) => note(`${trouble.name}: ${String(error)}`));
      for (const i of trouble.brokers) {
        busy.delete(i);
      }
    };
    while (Date.now() < end) {
      await sleep(100 + random.below(900));
      const free = [...world.relays.keys()].filter((i) => !busy.has(i));
      const trouble = drawTrouble({ world, topics, free, random });
      if (trouble) {
        open.push(suffer(trouble));
      }
    }
    await Promise.all(open);
  };
}
