import type { Danube, Producer, ProducerOptions } from "../src/entries/main.ts";

// Producer workloads. They use no Node APIs, because they also run in Workers.

/** A workload that runs until it is stopped. */
export interface Load {
  acknowledged(): number;
  /** Resolves when no messages are in flight. Rejects with the first failure. */
  stop(): Promise<void>;
}

/** A sending pattern. */
export interface Way {
  readonly name: string;
  /** Number of messages in flight, which selects the baseline row. */
  readonly inFlight: number;
  readonly options?: Partial<ProducerOptions>;
  readonly begin: (producer: Producer) => Load;
}

export const ways: readonly Way[] = [
  { name: "default order, kept going", inFlight: 1, begin: keptGoing },
  { name: "3 partitions, kept going", inFlight: 3, begin: keptGoing, options: { partitions: 3 } },
  { name: "each awaited", inFlight: 1, begin: oneByOne },
  { name: "order none, 64 in flight", inFlight: 64, begin: keptGoing, options: { order: "none", maxInFlight: 64 } },
  { name: "order none, 256 in flight", inFlight: 256, begin: keptGoing, options: { order: "none", maxInFlight: 256 } },
];

/** Starts sending to a new topic. */
export async function startLoad(danube: Danube, way: Way): Promise<Load> {
  return way.begin(await producerFor(danube, way));
}

/** Creates the producer for a sending pattern, on a new topic. */
export function producerFor(danube: Danube, { options }: Way): Promise<Producer> {
  // Use reliable dispatch: brokers drop unconsumed messages on non-reliable topics, which would skew the result.
  const topic = { topic: freshTopic(), dispatch: "reliable" } as const;
  // Keep the queue short, because it is always full and must drain before the next row starts.
  return danube.createProducer({ ...topic, maxQueuedMessages: 500, ...options });
}

/** Returns a unique topic name, because topics persist and would grow across runs. */
export function freshTopic(): string {
  return `/default/bench-${crypto.randomUUID()}`;
}

/** The same payload for all senders. Not random, because Workers forbid random values at module scope. */
export const payload: Uint8Array = Uint8Array.from({ length: 1024 }, (_, i) => (i * 2_654_435_761) >>> 24);

/** Sends as in the README: sends are not awaited, and ready() applies backpressure. */
function keptGoing({ ready, send, flush }: Producer): Load {
  let acknowledged = 0;
  let stopped = false;
  let failure: { reason: unknown } | undefined;
  const count = () => {
    acknowledged++;
  };
  const fail = (reason: unknown) => {
    failure ??= { reason };
  };
  const loop = async () => {
    while (!stopped && !failure) {
      await ready();
      send(payload).then(count, fail);
    }
    await flush();
  };
  const ended = loop();
  return {
    acknowledged: () => acknowledged,
    async stop() {
      stopped = true;
      await ended;
      if (failure) {
        throw failure.reason;
      }
    },
  };
}

function oneByOne({ send }: Producer): Load {
  let acknowledged = 0;
  let stopped = false;
  const loop = async () => {
    while (!stopped) {
      await send(payload);
      acknowledged++;
    }
  };
  const ended = loop();
  // stop() reports the error. Until then, prevent an unhandled rejection.
  ended.catch(() => {});
  return {
    acknowledged: () => acknowledged,
    stop() {
      stopped = true;
      return ended;
    },
  };
}
