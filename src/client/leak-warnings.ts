import type { EventLog } from "../events.ts";
import type { Producer } from "../producer/types.ts";
import type { DanubeStatus } from "./danube.ts";
import type { ResolvedOptions } from "./options.ts";

/**
 * Emits `NOT_CLOSED` if an application calls `createProducer` or `connect` for each request, job or message, and never
 * closes the result. Leaks are detected as duplicates: no application needs 100 producers with the same name on one
 * topic, or 50 clients with the same brokers and credentials.
 */
export interface LeakWarnings {
  /** Called when the application creates a producer. */
  onProducer(producer: Pick<Producer, "topic" | "name">): void;
  /** Called when the client opens a connection. */
  onConnect(): void;
}

const producerLeakThreshold = 100;
const clientLeakThreshold = 50;

const fix = "create one and reuse it across requests, jobs and messages, or close() each one after use";

interface TrackedClient {
  readonly brokers: string;
  readonly credentials: unknown;
  status(): DanubeStatus;
}

// The clients in this process that have connected. Duplicates are counted only when the number of clients may have
// doubled, which keeps the amortized cost of each call constant. Producers are counted in the same way.
let clients: WeakRef<TrackedClient>[] = [];
let countClientsAt = clientLeakThreshold;

export function createLeakWarnings(
  { seeds, token }: ResolvedOptions,
  events: EventLog,
  status: () => DanubeStatus,
): LeakWarnings {
  // Token functions are usually recreated for each client, so they cannot be compared.
  const credentials = typeof token === "function" ? "a function" : token;
  const client: TrackedClient = { brokers: seeds.join(), credentials, status };
  let hasConnected = false;
  let uncountedProducers = 0;
  let countProducersAt = producerLeakThreshold;

  function onProducer({ topic, name }: Pick<Producer, "topic" | "name">): void {
    if (++uncountedProducers < countProducersAt) {
      return;
    }
    const { producers } = status();
    const duplicates = producers.filter((other) => other.topic === topic && other.name === name).length;
    uncountedProducers = 0;
    countProducersAt = Math.max(producerLeakThreshold, producers.length);
    if (duplicates >= producerLeakThreshold) {
      countProducersAt = Number.POSITIVE_INFINITY;
      events.warn("NOT_CLOSED", `possible leak: ${duplicates} producers named ${name} are open for ${topic}; ${fix}`);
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
    const openClients = clients
      .flatMap((reference) => reference.deref() ?? [])
      .filter((other) => other === client || other.status().connections.length > 0);
    const duplicates = openClients.filter(
      (other) => other.brokers === client.brokers && other.credentials === credentials,
    ).length;
    clients = openClients.map((other) => new WeakRef(other));
    countClientsAt = Math.max(clientLeakThreshold, 2 * openClients.length);
    if (duplicates >= clientLeakThreshold) {
      countClientsAt = Number.POSITIVE_INFINITY;
      clients = [];
      const message = `possible leak: ${duplicates} clients for ${seeds.join(", ")} are open in this process, each with its own connections; ${fix}`;
      events.warn("NOT_CLOSED", message);
    }
  }

  return { onProducer, onConnect };
}
