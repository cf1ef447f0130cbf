import type { Message, NackOptions } from "../consumer/message.ts";
import type { HandlerContext } from "../consumer/subscription.ts";
import { isBytes } from "../lib/cross-realm.ts";
import { utf8 } from "../lib/utf8.ts";

/** A message from {@link createTestMessage}, which records what a handler does with it. */
export interface TestMessage<T = Uint8Array> extends Message<T> {
  /** Which of `ack()` and `nack()` was called first, if any. */
  readonly outcome: "ack" | "nack" | undefined;
  /** The options of that `nack()`. */
  readonly nackOptions: NackOptions | undefined;
  /** The payloads that were passed to `reply()`. */
  readonly replies: readonly unknown[];
}

/** A context from {@link createTestContext}, which records what a handler does with it. */
export interface TestContext extends HandlerContext {
  /** The values that were passed to `checkpoint()`. */
  readonly checkpoints: readonly unknown[];
}

/**
 * Creates a message for a unit test of a handler. No broker is involved.
 *
 * Every member is optional. `bytes` defaults to the payload: bytes unchanged, a string as UTF-8, anything else as JSON.
 * Functions that you pass replace the ones that record.
 *
 * @example
 * ```ts
 * const message = createTestMessage({ payload: { total: 5 }, key: "user-1" });
 * await handleOrder(message, createTestContext());
 * assert.deepEqual(message.replies, [{ accepted: true }]);
 * ```
 */
export function createTestMessage<T = Uint8Array>(members: Partial<Message<T>> = {}): TestMessage<T> {
  const bytes = members.bytes ?? encode(members.payload);
  const text = () => new TextDecoder().decode(bytes);
  const replies: unknown[] = [];
  let outcome: TestMessage["outcome"];
  let nackOptions: NackOptions | undefined;

  return {
    id: crypto.randomUUID(),
    topic: "/default/test",
    producer: "test",
    publishedAt: new Date(),
    attempt: 1,
    attributes: {},
    payload: bytes as T,
    bytes,
    text,
    json: () => JSON.parse(text()),
    ack() {
      outcome ??= "ack";
    },
    nack(options = {}) {
      if (outcome === undefined) {
        outcome = "nack";
        nackOptions = options;
      }
    },
    async reply(payload) {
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
 * Creates the second argument of a handler for a unit test. By default, `signal` never aborts.
 *
 * @example
 * ```ts
 * const context = createTestContext({ signal: AbortSignal.timeout(100) });
 * await handleJob(createTestMessage(), context);
 * assert.deepEqual(context.checkpoints, [{ step: 1 }]);
 * ```
 */
export function createTestContext(members: Partial<HandlerContext> = {}): TestContext {
  const checkpoints: unknown[] = [];
  return {
    signal: new AbortController().signal,
    async checkpoint(value) {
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
  const json = JSON.stringify(payload, (_, value) => (typeof value === "bigint" ? String(value) : value));
  return utf8.encode(json ?? "");
}
