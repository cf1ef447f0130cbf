// A Worker that either reuses its clients across requests, as a user would, or creates one per request.
import {
  type CacheStore,
  type ConnectOptions,
  cacheIn,
  connect,
  type Danube,
  isDanubeError,
  type Producer,
  type ProducerOptions,
  text,
} from "@danube-messaging/client";
import { sleep } from "../../support/sleep.ts";

/** The JSON body of a request. */
export interface Job {
  /** The name of the client to reuse. It is created on first use. */
  client: string;
  options: ConnectOptions;
  /** Rewrites the brokers' addresses. */
  map?: Record<string, string>;
  producer?: ProducerOptions;
  /** The subject of a text schema, which is reused too. */
  subject?: string;
  /**
   * The objects to reuse. `"client"` (default): each request creates a producer. `"producer"`: the producer is reused
   * too. `"nothing"`: each request creates and closes a client.
   */
  keeps?: "client" | "producer" | "nothing";
  messages?: string[];
  /** Waits before each message, and after the last. */
  pauseMs?: number;
  /** Uses one buffer for all messages, and overwrites it immediately after each send. */
  reuses?: boolean;
  /** Includes the client's status in the response. */
  status?: boolean;
  closes?: "client" | "producer";
  /** Caches producers in the KV namespace. */
  cached?: boolean;
  /** The name of a Durable Object that serves the request with its own client. */
  object?: string;
}

export interface JobResult {
  ids: { partition: number | undefined; session: string; sequence: number }[];
  partitions?: number;
  status?: Record<string, unknown>;
  error?: { name: string; code: string | undefined; outcome: string | undefined; message: string };
}

// Uncaught errors.
const problems: string[] = [];
addEventListener("unhandledrejection", (event) => problems.push(String(event.reason?.stack ?? event.reason)));
addEventListener("error", (event) => problems.push(event.message));

// connect() performs no I/O, so it is allowed outside a request. createProducer() is not.
const globalClient = connect("http://nobody.invalid:6650");
let globalScopeResult: unknown;
globalClient.createProducer({ topic: "/default/outside" }).catch((error) => {
  globalScopeResult = described(error);
});

/** Returns a request handler with its own set of reused clients, producers and schemas. */
function createKeeper() {
  const clients = new Map<string, Danube>();
  const producers = new Map<string, Producer>();
  const schemas = new Map<string, ReturnType<typeof text>>();

  function connected({ options, map, cached }: Job): Danube {
    return connect({
      ...options,
      ...(map && { mapBrokerUrl: (url) => map[url] ?? url }),
      ...(cached && store && { cache: cacheIn(store) }),
    });
  }

  function clientOf(job: Job): Danube {
    const client = clients.get(job.client) ?? connected(job);
    clients.set(job.client, client);
    return client;
  }

  function optionsOf({ producer, subject }: Job): ProducerOptions {
    const schema = subject === undefined ? undefined : (schemas.get(subject) ?? text(subject));
    if (subject !== undefined && schema) {
      schemas.set(subject, schema);
    }
    return { ...(producer as ProducerOptions), ...(schema && { schema: schema as never }) };
  }

  async function producerOf(danube: Danube, job: Job): Promise<Producer> {
    if (job.keeps !== "producer") {
      return danube.createProducer(optionsOf(job));
    }
    const key = JSON.stringify([job.client, job.producer]);
    const instance = producers.get(key) ?? (await danube.createProducer(optionsOf(job)));
    // A concurrent request may have created one in the meantime.
    const producer = producers.get(key) ?? instance;
    producers.set(key, producer);
    return producer;
  }

  return async (job: Job): Promise<JobResult> => {
    const { producer, keeps, messages = [], pauseMs, reuses, status, closes } = job;
    const done: JobResult = { ids: [] };
    const buffer = new Uint8Array(8);
    try {
      await using stack = new AsyncDisposableStack();
      const danube = keeps === "nothing" ? stack.use(connected(job)) : clientOf(job);
      if (producer) {
        const { send, partitions, close } = await producerOf(danube, job);
        done.partitions = partitions;
        for (const message of messages) {
          if (pauseMs !== undefined) {
            await sleep(pauseMs);
          }
          const { written = 0 } = reuses ? new TextEncoder().encodeInto(message, buffer) : {};
          const sent = send(reuses ? buffer.subarray(0, written) : message);
          buffer.fill(0);
          const { partition, session, sequence } = await sent;
          done.ids.push({ partition, session, sequence });
        }
        if (pauseMs !== undefined) {
          await sleep(pauseMs);
        }
        if (closes === "producer") {
          await close();
        }
      }
      if (closes === "client") {
        await danube.close();
      }
      if (status) {
        done.status = JSON.parse(JSON.stringify(danube.status()));
      }
    } catch (error) {
      done.error = described(error);
    }
    return done;
  };
}

function described(error: unknown): NonNullable<JobResult["error"]> {
  const { name, message } = error as Error;
  return isDanubeError(error)
    ? { name, code: error.code, outcome: error.outcome, message }
    : { name, code: undefined, outcome: undefined, message };
}

const runJob = createKeeper();
let store: CacheStore | undefined;

interface Env {
  OWNERS: CacheStore;
  OBJECTS: {
    idFromName(name: string): unknown;
    get(id: unknown): { fetch(url: string, init: RequestInit): Promise<Response> };
  };
}

/** A long-lived Durable Object, whose requests all share one I/O context. */
export class ReusingObject {
  readonly #run = createKeeper();

  async fetch(request: Request): Promise<Response> {
    return Response.json(await this.#run((await request.json()) as Job));
  }
}

export default {
  async fetch(request: Request, { OBJECTS, OWNERS }: Env): Promise<Response> {
    if (request.method !== "POST") {
      return Response.json(new URL(request.url).pathname === "/outside" ? globalScopeResult : problems);
    }
    store = OWNERS;
    const job = (await request.json()) as Job;
    if (job.object === undefined) {
      return Response.json(await runJob(job));
    }
    const body = JSON.stringify(job);
    return OBJECTS.get(OBJECTS.idFromName(job.object)).fetch("http://object.test/", { method: "POST", body });
  },
};
