import { DanubeError, isDanubeError } from "../../errors.ts";
import { checkOptions } from "../../lib/check.ts";
import { timeLimit } from "../../lib/time-limit.ts";
import { errorMessage } from "../../lib/user-callbacks.ts";
import { checkSendOptions } from "../../producer/options.ts";
import type { CreateProducer } from "../../producer/producer.ts";
import { encode, prepare } from "../../schema/encode.ts";
import { checkSchema } from "../../schema/schema.ts";
import { attribute } from "../../wire/attributes.ts";
import { isKeptOn } from "../../wire/control-attributes.ts";
import { type Delivery, publicId } from "../delivery.ts";
import type { ReplyOptions } from "../message.ts";
import { bytesOf } from "./contents.ts";
import { remainingMs } from "./deadlines.ts";
import { limitsOfCall } from "./handler-calls.ts";
import { replyProducers } from "./reply-producers.ts";

const maxErrorLength = 1_000;

/** Answers the requests that the subscriptions of a client get. `signal` is that of the handler. */
export interface Replies {
  /** See `Message.reply`. */
  send<R>(request: Delivery, signal: AbortSignal, payload: R, options?: ReplyOptions<R>): Promise<void>;
  /** Reports that the handler has failed for good, if the requester understands that. `undefined`: no requester waits for this message. */
  fail(request: Delivery, signal: AbortSignal, error: unknown): Promise<"notified" | "unanswered" | undefined>;
  /** Whether the request's reply topic has rejected a reply for good. */
  isUnreachable(request: Delivery): boolean;
}

/** For subscriptions with `replies: false`. */
export const noReplies: Replies = { send: async () => {}, fail: async () => undefined, isUnreachable: () => false };

export function createReplies(createProducer: CreateProducer): Replies {
  const withProducer = replyProducers(createProducer);
  const answered = new WeakSet<Delivery>();
  const unreachable = new WeakSet<Delivery>();

  /** The schema is not registered: that would tie a topic with the replies of many services to one subject. */
  async function send<R>(
    request: Delivery,
    signal: AbortSignal,
    payload: R,
    options: ReplyOptions<R> = {},
  ): Promise<void> {
    checkOptions("the options of reply()", options, ["schema", "attributes"]);
    const { schema, attributes } = options;
    checkSendOptions({ attributes });
    if (schema !== undefined) {
      checkSchema(schema);
      await prepare(schema);
    }
    const bytes = schema ? encode(schema, payload) : bytesOf("reply", payload);
    const topic = request.message.attributes[attribute.replyTo];
    if (!topic) {
      throw new DanubeError("TOPIC_NOT_FOUND", `message ${publicId(request)} is no request: it names no reply topic`);
    }
    try {
      await publish(request, signal, topic, bytes, replyAttributes(request, attributes));
    } catch (error) {
      if (isFaultOfRequester(error)) {
        unreachable.add(request);
      }
      throw error;
    }
    answered.add(request);
  }

  async function publish(
    request: Delivery,
    handler: AbortSignal,
    topic: string,
    bytes: Uint8Array,
    attributes: Record<string, string>,
  ): Promise<void> {
    if (topic === request.source.topic) {
      throw new DanubeError("TOPIC_CONFLICT", `request ${publicId(request)} names its own topic for the reply`);
    }
    const leftMs = remainingMs(request);
    if (leftMs <= 0) {
      return;
    }
    const { signal: cancellation, timeoutMs } = limitsOfCall(handler, leftMs);
    const limit = timeLimit(timeoutMs, cancellation);
    try {
      await withProducer(topic, limit.signal, ({ send }) =>
        send(bytes, { attributes, controlAttributes: "keep", signal: limit.signal }),
      );
    } catch (error) {
      if (limit.isOver() && timeoutMs === leftMs) {
        // The requester has given up.
        return;
      }
      const message = `the reply to ${publicId(request)} was aborted with its handler`;
      throw limit.signal.aborted ? new DanubeError("CANCELED", message, { cause: handler.reason }) : error;
    } finally {
      limit.end();
    }
  }

  async function fail(request: Delivery, signal: AbortSignal, error: unknown): ReturnType<Replies["fail"]> {
    const { attributes } = request.message;
    if (unreachable.has(request)) {
      return "unanswered";
    }
    // After its reply, a handler fails at work of its own, which must not be lost.
    if (!attributes[attribute.replyTo] || answered.has(request)) {
      return undefined;
    }
    if (!(attribute.acceptsError in attributes)) {
      // A job that only has an address for its result can wait for the next run.
      return attribute.correlation in attributes || attribute.deadline in attributes ? "unanswered" : undefined;
    }
    const text = errorMessage(error).slice(0, maxErrorLength).toWellFormed();
    // The span of the handler is over.
    const { traceparent } = attributes;
    return send(request, signal, "", {
      attributes: { ...(traceparent && { traceparent }), [attribute.error]: text },
    }).then(
      () => "notified",
      () => "unanswered",
    );
  }

  return { send, fail, isUnreachable: (request) => unreachable.has(request) };
}

/** `given` may be the request's own attributes, of which the reply must not have the reply address or the task. */
function replyAttributes({ message }: Delivery, given: Readonly<Record<string, string>> = {}): Record<string, string> {
  const { [attribute.correlation]: id, [attribute.deadline]: deadline } = message.attributes;
  const own = Object.entries(given).filter(
    ([name, value]) => isKeptOn("reply", name) || message.attributes[name] !== value,
  );
  return {
    ...Object.fromEntries(own),
    ...(id && { [attribute.correlation]: id }),
    ...(deadline && { [attribute.deadline]: deadline }),
  };
}

/** The reply topic is invalid, missing, forbidden, or rejects the reply. */
function isFaultOfRequester(error: unknown): boolean {
  return (
    !isDanubeError(error) ||
    !(error.retryable || ["CANCELED", "CLOSED", "MESSAGE_TOO_LARGE", "UNAUTHENTICATED"].includes(error.code))
  );
}
