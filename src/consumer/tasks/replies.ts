import { DanubeError } from "../../errors.ts";
import { checkOptions } from "../../lib/check.ts";
import { errorMessage } from "../../lib/user-callbacks.ts";
import { checkSendOptions } from "../../producer/options.ts";
import type { CreateProducer, Producer } from "../../producer/producer.ts";
import { encode, prepare } from "../../schema/encode.ts";
import { checkSchema } from "../../schema/schema.ts";
import { attribute } from "../../wire/attributes.ts";
import { type Delivery, publicId } from "../delivery.ts";
import type { ReplyOptions } from "../message.ts";
import { bytesOf } from "./contents.ts";
import { remainingMs } from "./deadlines.ts";

/** Requests name their reply topics, so there may be any number. */
const maxProducers = 100;
const maxErrorLength = 1_000;

/** Answers the requests that the subscriptions of a client get. */
export class Replies {
  readonly #createProducer: CreateProducer;
  /** The one that was used last comes last. */
  readonly #producers = new Map<string, Promise<Producer>>();
  readonly #answered = new WeakSet<Delivery>();

  constructor(createProducer: CreateProducer) {
    this.#createProducer = createProducer;
  }

  /** See `Message.reply`. The schema is not registered: that would tie a topic with the replies of many services to one subject. */
  async send<R>(request: Delivery, payload: R, options: ReplyOptions<R> = {}): Promise<void> {
    checkOptions("the options of reply()", options, ["schema", "attributes"]);
    const { schema, attributes } = options;
    checkSendOptions({ attributes });
    if (schema !== undefined) {
      checkSchema(schema);
      await prepare(schema);
    }
    const bytes = schema ? encode(schema, payload) : bytesOf("reply", payload);
    const {
      [attribute.replyTo]: topic,
      [attribute.correlation]: id,
      [attribute.deadline]: deadline,
    } = request.message.attributes;
    if (!topic) {
      throw new DanubeError("TOPIC_NOT_FOUND", `message ${publicId(request)} is no request: it names no reply topic`);
    }
    if (remainingMs(request) > 0) {
      const own = { ...(id && { [attribute.correlation]: id }), ...(deadline && { [attribute.deadline]: deadline }) };
      await (await this.#producer(topic)).send(bytes, { attributes: { ...attributes, ...own } });
    }
    this.#answered.add(request);
  }

  /** Tells a requester that understands errors that the handler has failed for good. Gives whether the request is over by that. */
  async refuse(request: Delivery, error: unknown): Promise<boolean> {
    if (!(attribute.acceptsError in request.message.attributes) || this.#answered.has(request)) {
      return false;
    }
    const words = errorMessage(error).slice(0, maxErrorLength).toWellFormed();
    // The span of the handler is over.
    const { traceparent } = request.message.attributes;
    return this.send(request, "", {
      attributes: { ...(traceparent && { traceparent }), [attribute.error]: words },
    }).then(
      () => true,
      () => false,
    );
  }

  #producer(topic: string): Promise<Producer> {
    let producer = this.#producers.get(topic);
    this.#producers.delete(topic);
    if (!producer) {
      producer = this.#createProducer({ topic, create: false, order: "none" });
      producer.catch(() => this.#producers.delete(topic));
    }
    const [oldest] = this.#producers.set(topic, producer);
    if (oldest && this.#producers.size > maxProducers) {
      this.#producers.delete(oldest[0]);
      oldest[1].then(({ close }) => close()).catch(() => {});
    }
    return producer;
  }
}
