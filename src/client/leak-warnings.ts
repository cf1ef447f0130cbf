import type { EventLog } from "../events.ts";
import type { Producer } from "../producer/producer.ts";
import type { DanubeStatus } from "./danube.ts";
import type { ResolvedOptions } from "./options.ts";

/**
 * Raises `NOT_CLOSED` for an application that calls `createProducer` or `connect` for each request, job or message, and
 * closes none. They give themselves away by being alike: no application needs a hundred producers of one name on one
 * topic, or fifty clients with the same brokers and credentials.
 */
export interface LeakWarnings {
  /** The application has created a producer. */
  onProducer(producer: Pick<Producer, "topic" | "name">): void;
  /** The client opens a connection. */
  onConnect(): void;
}

const manyProducers = 100;
const manyClients = 50;

const fix =
  "Make one outside of what runs for each request, job or message, and keep it; or close() each when it is no longer used";

interface KnownClient {
  readonly brokers: string;
  readonly credentials: unknown;
  status(): DanubeStatus;
}

// The clients of this process that have connected. Like producers, they are counted only when their number may have
// doubled, which keeps the cost of each call constant.
let clients: WeakRef<KnownClient>[] = [];
let countClientsAt = manyClients;

export function createLeakWarnings(
  { seeds, token, apiKey }: ResolvedOptions,
  events: EventLog,
  status: () => DanubeStatus,
): LeakWarnings {
  // Token functions are usually created anew for each client.
  const credentials = typeof token === "function" ? "a function" : (token ?? apiKey);
  const client: KnownClient = { brokers: seeds.join(), credentials, status };
  let hasConnected = false;
  let uncountedProducers = 0;
  let countProducersAt = manyProducers;

  function onProducer({ topic, name }: Pick<Producer, "topic" | "name">): void {
    if (++uncountedProducers < countProducersAt) {
      return;
    }
    const { producers } = status();
    const alike = producers.filter((other) => other.topic === topic && other.name === name).length;
    uncountedProducers = 0;
    countProducersAt = Math.max(manyProducers, producers.length);
    if (alike >= manyProducers) {
      countProducersAt = Number.POSITIVE_INFINITY;
      events.warn("NOT_CLOSED", `${alike} producers of ${topic} called ${name} are open in one client. ${fix}`);
    }
  }

  function onConnect(): void {
    if (hasConnected || countClientsAt === Number.POSITIVE_INFINITY) {
      return;
    }
    hasConnected = true;
    clients.push(new WeakRef(client));
    if (clients.length < countClientsAt) {
      return;
    }
    const open = clients
      .flatMap((reference) => reference.deref() ?? [])
      .filter((other) => other === client || other.status().connections.length > 0);
    const alike = open.filter((other) => other.brokers === client.brokers && other.credentials === credentials).length;
    clients = open.map((other) => new WeakRef(other));
    countClientsAt = Math.max(manyClients, 2 * open.length);
    if (alike >= manyClients) {
      countClientsAt = Number.POSITIVE_INFINITY;
      clients = [];
      const message = `${alike} clients of ${seeds.join(", ")} are open in this process, each with connections of its own. ${fix}`;
      events.warn("NOT_CLOSED", message);
    }
  }

  return { onProducer, onConnect };
}
