import type { Meter, ObservableInstrument, OpenTelemetryApi } from "./api.ts";
import { scope } from "./conventions.ts";

// What clients count by themselves, and is read when metrics are collected. The conventions have no names for it.

const counters = {
  retries: ["client.retries", "{call}", "Calls that were repeated after a temporary failure."],
  recoveries: ["client.recoveries", "{recovery}", "Topics that were served again after failures."],
  redelivered: ["subscription.redelivered.messages", "{message}", "Messages that the program was given again."],
  missed: ["subscription.missed.messages", "{message}", "Messages that the broker has left out."],
  setAside: ["subscription.set_aside.messages", "{message}", "Messages that could not be handled and were set aside."],
  deadLettered: ["subscription.dead_lettered.messages", "{message}", "Messages that became dead letters."],
  dropped: ["subscription.dropped.messages", "{message}", "Messages that came faster than they were read."],
  duplicates: ["subscription.duplicate.messages", "{message}", "Messages that their producer had sent twice."],
} as const;

const gauges = {
  queued: ["producer.queued.messages", "{message}", "Messages that wait to be sent."],
  inFlight: ["producer.in_flight.messages", "{message}", "Messages that were sent and are not acknowledged."],
  unacknowledged: ["subscription.unacknowledged.messages", "{message}", "Messages that came and are not acknowledged."],
  stalls: ["client.stalls", "{stall}", "Producers and subscriptions that make no progress, by cause."],
  partitions: ["subscription.partitions", "{partition}", "Partitions of subscriptions, by their state."],
} as const;

export interface Measurement {
  name: keyof typeof counters | keyof typeof gauges;
  value: number;
  attributes: Record<string, string>;
}

/** Something that has readings until it ends. */
export interface Source {
  read(): Measurement[];
}

/** The sources of a program: what has the same attributes is added up, since OpenTelemetry takes one value for them. */
export interface Sources {
  /** It is read for as long as the client keeps it. */
  add(source: Source): void;
  /** It is read no more. */
  end(source: Source): void;
}

const programs = new WeakMap<object, Sources>();

/** Those of all clients that use this `api`. */
export function sourcesOf<Context>(api: OpenTelemetryApi<Context>): Sources {
  const sources = programs.get(api) ?? createSources(api);
  programs.set(api, sources);
  return sources;
}

/** A source, and what it said last. */
interface Known {
  readonly source: WeakRef<Source>;
  last: Measurement[];
}

function createSources<Context>({ metrics }: OpenTelemetryApi<Context>): Sources {
  const open = new Set<Known>();
  let ended: Measurement[] = [];
  let isObserved = false;

  /** Its counters stay. The others are 0 from now on: what is not told any more, OpenTelemetry takes for unchanged. */
  function conclude(known: Known): void {
    open.delete(known);
    const final = known.last.map((reading) => (reading.name in counters ? reading : { ...reading, value: 0 }));
    ended = addUp([...ended, ...final]);
  }

  function collect(): Measurement[] {
    for (const known of open) {
      const source = known.source.deref();
      if (source) {
        known.last = source.read();
      } else {
        conclude(known);
      }
    }
    return addUp([...ended, ...[...open].flatMap(({ last }) => last)]);
  }

  return {
    add(source) {
      open.add({ source: new WeakRef(source), last: [] });
      // Not before there is something: the program may set OpenTelemetry up after it has made a client.
      if (!isObserved) {
        isObserved = true;
        observe(metrics.getMeter(...scope), collect);
      }
    },
    end(source) {
      for (const known of open) {
        if (known.source.deref() === source) {
          known.last = source.read();
          conclude(known);
        }
      }
    },
  };
}

function observe(meter: Meter, collect: () => Measurement[]): void {
  const instruments = new Map<string, ObservableInstrument>();
  for (const [name, [suffix, unit, description]] of Object.entries(counters)) {
    instruments.set(name, meter.createObservableCounter(`messaging.danube.${suffix}`, { unit, description }));
  }
  for (const [name, [suffix, unit, description]] of Object.entries(gauges)) {
    instruments.set(name, meter.createObservableUpDownCounter(`messaging.danube.${suffix}`, { unit, description }));
  }
  meter.addBatchObservableCallback(
    (result) => {
      for (const { name, value, attributes } of collect()) {
        result.observe(instruments.get(name) as ObservableInstrument, value, attributes);
      }
    },
    [...instruments.values()],
  );
}

function addUp(readings: readonly Measurement[]): Measurement[] {
  const sums = new Map<string, Measurement>();
  for (const reading of readings) {
    const key = JSON.stringify([reading.name, reading.attributes]);
    const before = sums.get(key);
    sums.set(key, before ? { ...reading, value: before.value + reading.value } : reading);
  }
  return [...sums.values()];
}
