import { closedError, withOutcome } from "../../errors.ts";
import { checkArguments } from "../../lib/arguments.ts";
import { nextTurn } from "../../lib/event-loop.ts";
import type { ProducerHandle } from "../../producer/handle.ts";
import type { MessageId } from "../../producer/message.ts";
import { checkCloseOptions, rejectSendArguments, type SendOptions } from "../../producer/options.ts";
import type { Producer } from "../../producer/types.ts";
import { createWritable } from "../../producer/writable.ts";
import type { Client } from "../create-client.ts";
import type { RequestContext, RequestContexts } from "./request-contexts.ts";

/**
 * Returns a producer that can be used in any request. It delegates to a per-request producer, which is created on first
 * use.
 *
 * @param handle The producer that was created for the current request.
 */
export function createSharedProducer<T>(
  contexts: Pick<RequestContexts<Client>, "getOrCreate" | "find">,
  context: RequestContext<Client>,
  handle: ProducerHandle<T>,
): Producer<T> {
  const { topic, name, partitions, dispatch } = handle.producer;
  const producers = new WeakMap([[context, handle.producer]]);
  let latest = context;
  let closed = false;

  function getOrCreateProducer(): Producer<T> {
    latest = contexts.getOrCreate(latest);
    let producer = producers.get(latest);
    if (!producer) {
      if (closed) {
        throw withOutcome(closedError(`the producer of ${topic}`), "not-sent");
      }
      producer = latest.resource.resumeProducer<T>(handle.parts).producer;
      producers.set(latest, producer);
    }
    return producer;
  }

  /** Returns the producer of the current request, if it has one. */
  function findProducer(): Producer<T> | undefined {
    const context = contexts.find(latest);
    return context && producers.get(context);
  }

  async function close(this: unknown, closeOptions = {}): Promise<void> {
    checkArguments("close(options)", 1, arguments, this);
    checkCloseOptions(closeOptions);
    closed = true;
    await findProducer()?.close(closeOptions);
  }

  function send(payload: T, sendOptions?: SendOptions, extra: unknown = undefined): Promise<MessageId> {
    try {
      return (
        (extra !== undefined && rejectSendArguments(payload, sendOptions, extra)) ||
        getOrCreateProducer().send(payload, sendOptions)
      );
    } catch (error) {
      return Promise.reject(error);
    }
  }

  async function ready(this: unknown): Promise<void> {
    checkArguments("ready()", 0, arguments, this);
    try {
      // Concurrent callers must reserve capacity even before the request's first send.
      return getOrCreateProducer().ready();
    } catch {
      // The next `send` reports the reason. A loop that ignores it must not block the event loop.
      await nextTurn();
    }
  }

  async function flush(this: unknown): Promise<void> {
    checkArguments("flush()", 0, arguments, this);
    return findProducer()?.flush();
  }
  return {
    send,
    ready,
    // Do not delegate `writable`: the request's producer is replaced if the request idles and its context is evicted.
    writable(writableOptions = {}) {
      checkArguments("writable(options)", 1, arguments, this);
      return createWritable({ send, ready, flush }, writableOptions);
    },
    flush,
    close,
    topic,
    name,
    partitions,
    dispatch,
    [Symbol.asyncDispose]: () => close(),
  };
}
