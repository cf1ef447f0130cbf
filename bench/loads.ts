import type { Danube, Producer, ProducerOptions } from "../src/entries/main.ts";

// What rows do with a producer. Needs nothing of Node: it is done in Workers too.

/** Messages on their way, until they are stopped. */
export interface Load {
  acknowledged(): number;
  /** Resolves when nothing is under way any more. Rejects with the first failure. */
  stop(): Promise<void>;
}

/** How a row sends. */
export interface Way {
  readonly name: string;
  /** Messages under way at once: what its yardstick is chosen by. */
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

/** Begins to send, on a topic of its own. */
export async function startLoad(danube: Danube, way: Way): Promise<Load> {
  return way.begin(await producerFor(danube, way));
}

/** A producer as a row wants it, on a topic of its own. */
export function producerFor(danube: Danube, { options }: Way): Promise<Producer> {
  // Reliable: a broker drops what nobody reads from a non-reliable topic, and that would be another measurement.
  const topic = { topic: freshTopic(), dispatch: "reliable" } as const;
  // A short queue, for it is full from the beginning to the end, and sent to its end before the next row begins.
  return danube.createProducer({ ...topic, maxQueuedMessages: 500, ...options });
}

/** A name that no run has used before: topics stay, and would grow. */
export function freshTopic(): string {
  return `/default/bench-${crypto.randomUUID()}`;
}

/** The same bytes for whoever sends them; not made here, where Workers may not. */
export const payload: Uint8Array = Uint8Array.from({ length: 1024 }, (_, i) => (i * 2_654_435_761) >>> 24);

/** As the README does it: no send is awaited, and ready() slows the loop. */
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
  // Whoever stops it is told; until then nobody is.
  ended.catch(() => {});
  return {
    acknowledged: () => acknowledged,
    stop() {
      stopped = true;
      return ended;
    },
  };
}
