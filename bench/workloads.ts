import type { Danube, Producer, ProducerOptions } from "../src/entries/main.ts";

// Producer workloads. They use no Node APIs, because they also run in Workers.

/** A workload that runs until it is stopped. */
export interface Load {
  acknowledged(): number;
  /** Resolves when no messages are in flight. Rejects with the first failure. */
  stop(): Promise<void>;
}

/** A sending pattern. */
export interface SendPattern {
  readonly name: string;
  /** Number of messages in flight, which selects the baseline row. */
  readonly inFlight: number;
  readonly options?: Partial<ProducerOptions>;
  readonly start: (producer: Producer) => Load;
}

export const sendPatterns: readonly SendPattern[] = [
  { name: "default order, kept going", inFlight: 1, start: sendPipelined },
  { name: "3 partitions, kept going", inFlight: 3, start: sendPipelined, options: { partitions: 3 } },
  { name: "each awaited", inFlight: 1, start: ({ send }) => sendInLoops(() => send(payload), 1) },
  { name: "order none, 64 in flight", inFlight: 64, start: sendPipelined, options: { order: "none", maxInFlight: 64 } },
  {
    name: "order none, 256 in flight",
    inFlight: 256,
    start: sendPipelined,
    options: { order: "none", maxInFlight: 256 },
  },
];

/** Starts sending to a new topic. */
export async function startLoad(danube: Danube, pattern: SendPattern): Promise<Load> {
  return pattern.start(await producerFor(danube, pattern));
}

/** Creates the producer for a sending pattern, on a new topic. */
export function producerFor(danube: Danube, { options }: SendPattern): Promise<Producer> {
  // Use reliable dispatch: brokers drop unconsumed messages on non-reliable topics, which would skew the result.
  const topic = { topic: uniqueTopic(), dispatch: "reliable" } as const;
  // Keep the queue short, because it is always full and must drain before the next row starts.
  return danube.createProducer({ ...topic, maxQueuedMessages: 500, ...options });
}

/** Returns a unique topic name, because topics persist and would grow across runs. */
export function uniqueTopic(): string {
  return `/default/bench-${crypto.randomUUID()}`;
}

/** The same payload for all senders. Not random, because Workers forbid random values at module scope. */
export const payload: Uint8Array = Uint8Array.from({ length: 1024 }, (_, i) => (i * 2_654_435_761) >>> 24);

/** Sends are not awaited, and ready() applies backpressure. */
function sendPipelined({ ready, send, flush }: Producer): Load {
  let acknowledged = 0;
  let stopped = false;
  let failure: { reason: unknown } | undefined;
  const onAck = () => {
    acknowledged++;
  };
  const fail = (reason: unknown) => {
    failure ??= { reason };
  };
  const loop = async () => {
    while (!stopped && !failure) {
      await ready();
      send(payload).then(onAck, fail);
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

/** Runs `count` loops, each of which awaits every send. */
export function sendInLoops(send: () => Promise<unknown>, count: number): Load {
  let acknowledged = 0;
  let stopped = false;
  const loop = async () => {
    while (!stopped) {
      await send();
      acknowledged++;
    }
  };
  const ended = Promise.all(Array.from({ length: count }, loop));
  // stop() reports the error. Until then, prevent an unhandled rejection.
  ended.catch(() => {});
  return {
    acknowledged: () => acknowledged,
    async stop() {
      stopped = true;
      await ended;
    },
  };
}
