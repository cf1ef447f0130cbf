import { withinTime } from "../cluster/errors/operation-timeout.ts";
import { findShape } from "../cluster/topics/find-layout.ts";
import { checkTopic } from "../cluster/topics/topic-name.ts";
import { checkDecoder } from "../consumer/decoding/payload-decoder.ts";
import { bytesOf } from "../consumer/jobs/payload.ts";
import type { Subscribe } from "../consumer/subscription.ts";
import type { ClientContext } from "../context.ts";
import { closedError } from "../errors.ts";
import { checkNonEmptyString, checkOptions } from "../lib/check.ts";
import { forPurpose } from "../producer/setup/purpose.ts";
import type { CreateProducer, Producer } from "../producer/types.ts";
import { prepare } from "../schema/encode.ts";
import type { Schema } from "../schema/schema.ts";
import { ReplyInbox } from "./reply-inbox.ts";
import { type RequestRoute, request } from "./request.ts";
import type { Requester, RequesterOptions } from "./types.ts";

const anyValue: Schema<unknown, unknown> = { subject: undefined, encode: (value) => bytesOf("request", value) };

/**
 * Chooses the reply topic. Clusters look up topic owners by substring, so the names of the request topic and the reply
 * topic must not contain each other.
 */
function replyTopicOf({ topic, replyTopic }: Pick<RequesterOptions, "topic" | "replyTopic">): string {
  const usual = ["_replies", "0-replies"].map((name) => `/${topic.split("/")[1]}/${name}`);
  const found = (replyTopic === undefined ? usual : [replyTopic]).find((name) => {
    checkTopic(name);
    return !name.includes(topic) && !topic.includes(name);
  });
  if (!found) {
    throw new TypeError(
      `"replyTopic" must not contain or be a substring of ${topic}: a cluster may confuse the topics`,
    );
  }
  return found;
}

/** The requesters of one client. */
export interface Requesters {
  readonly create: <T, R>(options: RequesterOptions<T, R>) => Promise<Requester<T, R>>;
  /** Rejects the pending requests of a task that was cancelled. */
  readonly cancel: (task: string) => void;
  /** Closes all requesters. Returns a promise only if there is something to wait for. */
  close(): Promise<unknown> | undefined;
}

/**
 * Creates a client's requester registry. `subscribe` opens the reply subscriptions, which outlive the application's
 * subscriptions during `close()`.
 */
export function createRequesters(
  client: ClientContext,
  createProducer: CreateProducer,
  subscribe: Subscribe,
): Requesters {
  const { cluster, closing } = client;
  const inboxes = new Map<string, ReplyInbox>();
  const open = new Set<() => Promise<void>>();
  let inboxesClosed: Promise<unknown> = Promise.resolve();
  let ownName: string | undefined;
  let isClosing = false;

  async function producerOf<T>(topic: string, schema: Schema<T, unknown>): Promise<Producer<T>> {
    const limits = { name: `createRequester for ${topic}`, timeoutMs: client.options.createTimeoutMs, closing };
    const { kind } = await withinTime(cluster, limits, (signal) => findShape(cluster, topic, signal));
    const dispatch = kind === "none" ? "reliable" : undefined;
    // With `deduplicate`, a resent request keeps its ID, so the service can discard the duplicate.
    return createProducer({ topic, schema, order: "none", dispatch, deduplicate: true, ...forPurpose("requests") });
  }

  async function createRequester<T, R>(options: RequesterOptions<T, R>): Promise<Requester<T, R>> {
    checkOptions("the options of createRequester()", options, [
      "topic",
      "schema",
      "replySchema",
      "replyTopic",
      "replySubscription",
    ]);
    ownName ??= `requester-${crypto.randomUUID()}`;
    const { topic, schema = anyValue, replySchema, replySubscription = ownName } = options;
    checkTopic(topic);
    checkNonEmptyString("replySubscription", replySubscription);
    const replyTopic = replyTopicOf(options);
    if (replySchema !== undefined) {
      checkDecoder(replySchema, "replySchema");
      await prepare(replySchema);
    }
    const producer = await producerOf<T>(topic, schema);
    const key = `${replyTopic} ${replySubscription}`;
    const inboxOptions = {
      topic: replyTopic,
      subscription: replySubscription,
      isNamed: replySubscription !== ownName,
      hasCustomTopic: options.replyTopic !== undefined,
      before: inboxesClosed,
    };
    const inbox = inboxes.get(key) ?? new ReplyInbox(cluster, subscribe, inboxOptions);
    inboxes.set(key, inbox);
    inbox.users++;
    const closed = new AbortController();

    async function close(): Promise<void> {
      if (!closed.signal.aborted && --inbox.users === 0) {
        inboxes.delete(key);
        inboxesClosed = inboxesClosed.then(() => inbox.close());
      }
      closed.abort();
      await Promise.all([producer.close({ timeoutMs: 0 }), inboxesClosed]);
      open.delete(close);
    }

    try {
      await inbox.opened;
      if (isClosing) {
        throw closedError("the client");
      }
    } catch (error) {
      await close();
      throw error;
    }
    open.add(close);
    const warned = replySchema?.warning?.(replySchema as Schema<never, R>, (code, text) =>
      cluster.events.warn(code, `a reply from ${topic} ${text}`),
    );
    const { decode } = warned ?? replySchema ?? {};
    const route = {
      producer,
      inbox,
      replyTopic,
      events: cluster.events,
      tokenOutage: cluster.tokenOutage,
      decode,
      closed: closed.signal,
    } as RequestRoute<T, R>;
    return { request: (payload, given) => request(route, payload, given), close, [Symbol.asyncDispose]: close };
  }

  return {
    create: createRequester,
    cancel(task) {
      for (const inbox of inboxes.values()) {
        inbox.cancel(task);
      }
    },
    close() {
      isClosing = true;
      return open.size > 0 ? Promise.all([...open].map((close) => close())) : undefined;
    },
  };
}
