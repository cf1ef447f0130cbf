import type {
  Danube,
  Producer,
  ProducerOptions,
  Requester,
  RequesterOptions,
  SendOptions,
} from "@danube-messaging/client";
import { ClientProxy, type ReadPacket, type WritePacket } from "@nestjs/microservices";
import { type CommonOptions, type DanubeHealth, type Outcome, outcomeAttribute, topicOf } from "./common.ts";
import { Connection, Listeners } from "./connection.ts";

/** The options of `connect`, and: */
export interface DanubeClientOptions extends CommonOptions {
  /** For the topics of `emit`. Default: reliable. */
  producer?: Omit<ProducerOptions, "topic" | "schema"> | undefined;
  /** For those of `send`. */
  requester?: Pick<RequesterOptions, "replyTopic" | "replySubscription"> | undefined;
}

/** Data with a key, attributes and the like: `client.emit("orders", new DanubeRecord(order, { key }))`. */
export class DanubeRecord<T = unknown> {
  readonly data: T;
  readonly options: Omit<SendOptions, "signal">;

  constructor(data: T, options: Omit<SendOptions, "signal"> = {}) {
    this.data = data;
    this.options = options;
  }
}

/** `connect`: brokers respond. `close`: they no longer do, or the client was closed. `error`: an outage, or an event that failed. */
type ClientEvents = { connect: () => void; close: () => void; error: (error: unknown) => void };

/** The producers and requesters of one connection. */
interface Session {
  readonly connection: Connection;
  readonly producer: (topic: string) => Promise<Producer>;
  readonly requester: (topic: string) => Promise<Requester>;
  readonly emitting: Set<Promise<unknown>>;
}

/** The `customClass` of `ClientsModule`. */
export class DanubeClient extends ClientProxy {
  readonly #options: DanubeClientOptions;
  readonly #listeners = new Listeners();
  #session: Session;

  constructor(options: DanubeClientOptions) {
    super();
    this.#options = options;
    this.#session = this.#open();
  }

  #open(): Session {
    const { namespace: _, producer, requester, ...options } = this.#options;
    const connection = new Connection(options, this._status$, this.#listeners, "connect");
    const { danube } = connection;
    return {
      connection,
      producer: once((topic) => danube.createProducer({ dispatch: "reliable", ...producer, topic })),
      requester: once((topic) => danube.createRequester({ ...requester, topic })),
      emitting: new Set(),
    };
  }

  /** Does not wait for brokers: messages do. After `close()`, it starts a new client. */
  async connect(): Promise<Danube> {
    if (this.#session.connection.isClosed) {
      this.#session = this.#open();
    }
    this.#session.connection.watch();
    return this.#session.connection.danube;
  }

  /** Waits for the events that were emitted. */
  async close(): Promise<void> {
    const { connection, emitting } = this.#session;
    // Nest passes an event on some microtasks after emit().
    await new Promise((resolve) => setTimeout(resolve));
    await Promise.allSettled(emitting);
    await connection.close();
  }

  override on<K extends keyof ClientEvents>(event: K, listener: ClientEvents[K]): void;
  override on(event: never, listener: never): void;
  override on(event: string, listener: (error?: unknown) => void): void {
    this.#listeners.add(event, listener);
  }

  /** For `HealthCheckService.check`. */
  health(probe: "ready" | "live" = "ready", key: string = "danube"): DanubeHealth {
    const health = this.#session.connection.danube.health();
    return { [key]: { status: health[probe] ? "up" : "down", reasons: health.reasons } };
  }

  unwrap<T = Danube>(): T {
    return this.#session.connection.danube as T;
  }

  protected async dispatchEvent<T>(packet: ReadPacket): Promise<T> {
    const { topic, payload, options } = this.#messageOf(packet);
    const { connection, producer, emitting } = this.#session;
    const sending = producer(topic).then(({ send }) => send(payload, options));
    emitting.add(sending);
    sending.then(
      () => connection.onResponse(),
      (error) => {
        // Nest drops the error of an event whose observable has no subscriber.
        console.error(`danube: an event for ${topic} has failed: ${error.message}`);
        this.#listeners.emit("error", error);
      },
    );
    return sending.finally(() => emitting.delete(sending)) as Promise<T>;
  }

  protected publish(packet: ReadPacket, callback: (packet: WritePacket) => void): () => void {
    const { topic, payload, options } = this.#messageOf(packet);
    const { connection, requester } = this.#session;
    const over = new AbortController();
    const attributes = { ...options.attributes, [outcomeAttribute]: "1" };
    requester(topic)
      .then(({ request }) => request(payload, { ...options, attributes, signal: over.signal }))
      .then(({ attributes, json }) => {
        connection.onResponse();
        const { values, err } = outcomeAttribute in attributes ? json<Outcome>() : { values: [json()] };
        for (const response of values) {
          callback({ response });
        }
        callback({ err, isDisposed: true });
      })
      .catch((err) => callback({ err }));
    return () => over.abort();
  }

  #messageOf({ pattern, data: given, metadata }: ReadPacket): { topic: string; payload: string; options: SendOptions } {
    const { data, options } = given instanceof DanubeRecord ? given : new DanubeRecord(given);
    const attributes: Record<string, string> = { ...metadata, ...options.attributes };
    // Forwarded from a request, it would make the handler of an event reply instead of fail.
    if (options.controlAttributes === "drop") {
      delete attributes[outcomeAttribute];
    }
    const topic = topicOf(this.normalizePattern(pattern), this.#options.namespace);
    return { topic, payload: JSON.stringify(data), options: { ...options, attributes } };
  }
}

/** One for each topic, and again after a failure. */
function once<T>(create: (topic: string) => Promise<T>): (topic: string) => Promise<T> {
  const made = new Map<string, Promise<T>>();
  return (topic) => {
    const one = made.get(topic) ?? create(topic);
    made.set(topic, one);
    one.catch(() => made.delete(topic));
    return one;
  };
}
