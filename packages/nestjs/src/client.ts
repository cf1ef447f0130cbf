import {
  connect,
  type Danube,
  type Producer,
  type ProducerOptions,
  type Requester,
  type RequesterOptions,
  type SendOptions,
} from "@danube-messaging/client";
import { ClientProxy, type ReadPacket, type WritePacket } from "@nestjs/microservices";
import { type CommonOptions, type DanubeHealth, type Outcome, outcomeAttribute, topicOf } from "./common.ts";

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

/** The `customClass` of `ClientsModule`. */
export class DanubeClient extends ClientProxy {
  readonly #danube: Danube;
  readonly #namespace: string | undefined;
  readonly #producer: (topic: string) => Promise<Producer>;
  readonly #requester: (topic: string) => Promise<Requester>;
  readonly #emitting = new Set<Promise<unknown>>();

  constructor({ namespace, producer, requester, ...options }: DanubeClientOptions) {
    super();
    this.#danube = connect(options);
    this.#namespace = namespace;
    this.#producer = once((topic) => this.#danube.createProducer({ dispatch: "reliable", ...producer, topic }));
    this.#requester = once((topic) => this.#danube.createRequester({ ...requester, topic }));
  }

  /** Does no I/O: messages wait for brokers that are away. */
  async connect(): Promise<Danube> {
    return this.#danube;
  }

  /** Waits for the events that were emitted. */
  async close(): Promise<void> {
    // Nest passes an event on some microtasks after emit().
    await new Promise((resolve) => setTimeout(resolve));
    await Promise.allSettled(this.#emitting);
    await this.#danube.close();
  }

  /** For `HealthCheckService.check`. */
  health(probe: "ready" | "live" = "ready", key: string = "danube"): DanubeHealth {
    const health = this.#danube.health();
    return { [key]: { status: health[probe] ? "up" : "down", reasons: health.reasons } };
  }

  unwrap<T = Danube>(): T {
    return this.#danube as T;
  }

  protected async dispatchEvent<T>(packet: ReadPacket): Promise<T> {
    const { topic, payload, options } = this.#messageOf(packet);
    const sending = this.#producer(topic).then(({ send }) => send(payload, options));
    this.#emitting.add(sending);
    // Nest drops the error of an event whose observable has no subscriber.
    sending.catch((error) => console.error(`danube: an event for ${topic} has failed: ${error.message}`));
    return sending.finally(() => this.#emitting.delete(sending)) as Promise<T>;
  }

  protected publish(packet: ReadPacket, callback: (packet: WritePacket) => void): () => void {
    const { topic, payload, options } = this.#messageOf(packet);
    const over = new AbortController();
    const attributes = { ...options.attributes, [outcomeAttribute]: "1" };
    this.#requester(topic)
      .then(({ request }) => request(payload, { ...options, attributes, signal: over.signal }))
      .then(({ attributes, json }) => {
        const { values, err } = outcomeAttribute in attributes ? json<Outcome>() : { values: [json()] };
        for (const response of values) {
          callback({ response });
        }
        callback({ err, isDisposed: true });
      })
      .catch((err) => callback({ err }));
    return () => over.abort();
  }

  #messageOf({ pattern, data: given }: ReadPacket): { topic: string; payload: string; options: SendOptions } {
    const { data, options } = given instanceof DanubeRecord ? given : new DanubeRecord(given);
    return { topic: topicOf(this.normalizePattern(pattern), this.#namespace), payload: JSON.stringify(data), options };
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
