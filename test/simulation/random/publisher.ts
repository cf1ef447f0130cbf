import type { DanubeError, LazyProducer, Producer, ProducerOptions, Schema } from "../../../src/entries/main.ts";
import type { Send } from "./history.ts";
import { formatId, type OrderPayload, payloadOf, subscriptionName, topic } from "./messages.ts";
import type { PublisherSpec } from "./scenario.ts";
import type { Actor, Stage } from "./stage.ts";

/** Without a schema, the producer sends strings. */
type AnyProducer = LazyProducer<OrderPayload | string> & Partial<Pick<Producer, "partitions">>;
type AnyOptions = ProducerOptions<OrderPayload> & { schema: Schema<OrderPayload> };
type ExtraOptions = Pick<ProducerOptions, "route" | "partitions" | "grow">;

/** An application that publishes to the topic. */
export class Publisher {
  readonly actor: Actor;
  readonly #stage: Stage;
  readonly #spec: PublisherSpec;
  readonly #extraOptions: ExtraOptions;
  #producer: AnyProducer | undefined;

  constructor(stage: Stage, name: string, spec: PublisherSpec, extraOptions: ExtraOptions = {}) {
    this.#stage = stage;
    this.#spec = spec;
    this.#extraOptions = extraOptions;
    this.actor = stage.spawn(name, spec.link);
  }

  async start(): Promise<void> {
    const { actor } = this;
    if (this.#spec.lifetime === "long") {
      this.#producer = await this.#stage.setUp(actor, "createProducer", () => this.#createProducer());
    } else {
      await this.#stage.setUp(actor, "ready", () => actor.danube.ready());
    }
    if (this.#spec.lifetime === "lazy") {
      this.#producer = actor.application.modules.lazyProducer(actor.danube, this.#options()) as AnyProducer;
    }
    actor.record.runningAt = this.#stage.sim.now();
  }

  /** Publishes all messages, and resolves when they have settled. */
  async publishAll(): Promise<void> {
    const { messages, intervalMs, isSteady } = this.#spec;
    const pending: Promise<void>[] = [];
    for (let sequence = 0; sequence < messages; sequence++) {
      if (!isSteady) {
        await this.#producer?.ready();
      }
      pending.push(this.publish(sequence), this.#resendLater(sequence));
      await this.actor.application.sleep(intervalMs);
    }
    await Promise.all(pending);
  }

  async publish(sequence: number, copy = 0): Promise<void> {
    const { sim, history } = this.#stage;
    const { keys } = this.#spec;
    const publisher = this.actor.record.name;
    const send: Send = {
      id: formatId({ publisher, sequence, copy }),
      eventId: formatId({ publisher, sequence, copy: 0 }),
      spec: this.#spec,
      process: this.actor.record,
      key: keys > 0 ? `key-${sequence % keys}` : undefined,
      startedAt: sim.now(),
      sentAt: undefined,
      partitions: undefined,
      expiresAt: undefined,
      settledAt: undefined,
      error: undefined,
    };
    history.sends.push(send);
    let producer = this.#producer;
    try {
      producer ??= await this.#createProducer();
      await this.#send(producer, send, sequence % 3 === 0 && copy === 0);
    } catch (error) {
      send.error = error as DanubeError;
    }
    send.settledAt = sim.now();
    if (producer !== this.#producer) {
      await producer?.close();
    }
  }

  async #send(producer: AnyProducer, send: Send, mayExpire: boolean): Promise<void> {
    const { bytes, ttlS, resendAfterS } = this.#spec;
    const ttlMs = mayExpire && ttlS !== null ? 1_000 * ttlS : undefined;
    const payload = payloadOf(send.id, bytes);
    send.sentAt = this.#stage.sim.now();
    send.partitions = producer.partitions;
    send.expiresAt = ttlMs && send.sentAt + ttlMs;
    await producer.send(this.actor.schema ? payload : JSON.stringify(payload), {
      key: send.key,
      ttlMs,
      deduplicationId: resendAfterS === null ? undefined : send.eventId,
    });
  }

  async #resendLater(sequence: number): Promise<void> {
    const { resendAfterS } = this.#spec;
    if (resendAfterS !== null && sequence % 2 === 0) {
      await this.actor.application.sleep(1_000 * resendAfterS);
      await this.#producer?.ready();
      await this.publish(sequence, 1);
    }
  }

  #createProducer(): Promise<AnyProducer> {
    return this.actor.danube.createProducer(this.#options()) as Promise<AnyProducer>;
  }

  #options(): AnyOptions {
    const { order, maxInFlight, resend, deduplicate, timeoutS, listsSubscriptions } = this.#spec;
    const { services, topic: topicSpec } = this.#stage.scenario;
    const subscriptions = services.map(({ type }, index) => ({ name: subscriptionName(index), type }));
    return {
      topic,
      name: this.actor.record.name,
      order,
      maxInFlight,
      resend,
      ...(!deduplicate && { deduplicate }),
      sendTimeoutMs: 1_000 * timeoutS,
      ...(this.actor.schema && { schema: this.actor.schema }),
      ...(listsSubscriptions && topicSpec.dispatch === "reliable" && { subscriptions }),
      ...this.#extraOptions,
    } as AnyOptions;
  }
}

/** A publisher with the default options, on a fast link. */
export const plainPublisher: PublisherSpec = {
  link: "lan",
  lifetime: "long",
  order: "partition",
  resend: "always",
  deduplicate: true,
  listsSubscriptions: false,
  timeoutS: 60,
  messages: 0,
  intervalMs: 0,
  bytes: 0,
  keys: 0,
  ttlS: null,
  resendAfterS: null,
};
