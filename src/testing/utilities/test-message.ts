import type { Message, NackOptions } from "../../consumer/message.ts";
import type { HandlerContext } from "../../consumer/subscription.ts";
import { checkArguments, directCall } from "../../lib/arguments.ts";
import { utf8 } from "../../lib/bytes.ts";
import { checkOptions } from "../../lib/check.ts";
import { isBytes } from "../../lib/cross-realm.ts";
import { stringifyWithBigints } from "../../lib/json.ts";
import { textMethodOf } from "../../lib/text-method.ts";

/** A message created by {@link createTestMessage}. It records the handler's `ack()`, `nack()` and `reply()` calls. */
export interface TestMessage<T = Uint8Array> extends Message<T> {
  /** Indicates whether the handler called `ack()` or `nack()` first. The value is `undefined` if it called neither. */
  readonly outcome: "ack" | "nack" | undefined;
  /** The options passed to `nack()`, if `outcome` is `"nack"`. */
  readonly nackOptions: NackOptions | undefined;
  /** The payloads that were passed to `reply()`. */
  readonly replies: readonly unknown[];
}

/** A handler context created by {@link createTestContext}. It records the handler's `checkpoint()` calls. */
export interface TestContext extends HandlerContext {
  /** The values that were passed to `checkpoint()`. */
  readonly checkpoints: readonly unknown[];
}

// Includes the recorded calls, so that a test can derive one test message from another.
// biome-ignore format: a list of words
const messageMembers = [
  "id", "topic", "partition", "offset", "key", "attributes", "producer", "publishedAt", "attempt", "deliveryCount", "deadLetter",
  "checkpoint", "payload", "bytes", "schema", "text", "json", "ack", "nack", "reply", "outcome", "nackOptions", "replies",
] as const satisfies (keyof TestMessage)[];

/**
 * Creates a message for unit testing a handler without a broker.
 *
 * All members are optional. If `bytes` is omitted, it is derived from `payload`. A `Uint8Array` payload is used as is.
 * A string is encoded as UTF-8, and any other value is encoded as JSON.
 *
 * The message records calls to `ack()`, `nack()` and `reply()`. If you override one of these methods in `members`,
 * calls to that method are not recorded.
 *
 * If you spread one test message into another, the copy keeps the first one's bytes, and records its calls there.
 *
 * @example
 * ```ts
 * const message = createTestMessage({ payload: { total: 5 }, key: "user-1" });
 * await handleOrder(message, createTestContext());
 * assert.deepEqual(message.replies, [{ accepted: true }]);
 * ```
 */
export function createTestMessage<T = Uint8Array>(members: Partial<Message<T>> = {}): TestMessage<T> {
  checkArguments("createTestMessage(members)", 1, arguments);
  checkOptions("the members of createTestMessage()", members, messageMembers);
  const bytes = members.bytes ?? encode(members.payload);
  const text = textMethodOf(bytes);
  const replies: unknown[] = [];
  let outcome: TestMessage["outcome"];
  let nackOptions: NackOptions | undefined;

  return {
    id: crypto.randomUUID(),
    topic: "/default/test",
    producer: "test",
    publishedAt: new Date(),
    attempt: 1,
    deliveryCount: 1,
    attributes: {},
    payload: bytes as T,
    bytes,
    text,
    json() {
      checkArguments("json()", 0, arguments, this);
      return JSON.parse(text());
    },
    ack() {
      checkArguments("ack()", 0, arguments, this);
      outcome ??= "ack";
    },
    nack(options = {}) {
      checkArguments("nack(options)", 1, arguments, this);
      checkOptions("the options of nack()", options, ["delayMs", "reason"]);
      if (outcome === undefined) {
        outcome = "nack";
        nackOptions = options;
      }
    },
    async reply(payload, options = {}) {
      checkArguments("reply(payload, options)", 2, arguments);
      checkOptions("the options of reply()", options, ["schema", "attributes"]);
      replies.push(payload);
    },
    ...members,
    replies,
    get outcome() {
      return outcome;
    },
    get nackOptions() {
      return nackOptions;
    },
  };
}

/**
 * Creates a context for unit testing a handler. Pass it as the handler's second argument. The context's `signal` never
 * aborts unless you provide one in `members`.
 *
 * @example
 * ```ts
 * const context = createTestContext({ signal: AbortSignal.timeout(100) });
 * await handleJob(createTestMessage(), context);
 * assert.deepEqual(context.checkpoints, [{ step: 1 }]);
 * ```
 */
export function createTestContext(members: Partial<HandlerContext> = {}): TestContext {
  checkArguments("createTestContext(members)", 1, arguments);
  checkOptions("the members of createTestContext()", members, ["signal", "checkpoint", "checkpoints"]);
  const checkpoints: unknown[] = [];
  return {
    signal: new AbortController().signal,
    async checkpoint(value) {
      checkArguments("checkpoint(value)", 1, arguments, directCall);
      checkpoints.push(value);
    },
    ...members,
    checkpoints,
  };
}

function encode(payload: unknown): Uint8Array {
  if (isBytes(payload)) {
    return payload;
  }
  if (typeof payload === "string") {
    return utf8.encode(payload);
  }
  return utf8.encode(stringifyWithBigints(payload) ?? "");
}
