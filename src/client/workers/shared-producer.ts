import { closedError, withOutcome } from "../../errors.ts";
import { checkCloseOptions } from "../../producer/options.ts";
import type { Producer } from "../../producer/producer.ts";
import type { ProducerHandle } from "../../producer/producer-handle.ts";
import type { Client } from "../create-client.ts";
import type { RequestContext, RequestContexts } from "./request-contexts.ts";

/** A producer that may be used in any request: there is one in each, which the first use makes. `handle`: the one of this request. */
export function sharedProducer<T>(
  contexts: RequestContexts<Client>,
  context: RequestContext<Client>,
  handle: ProducerHandle<T>,
): Producer<T> {
  const { topic, name, partitions, dispatch } = handle.producer;
  const made = new WeakMap([[context, handle.producer]]);
  let latest = context;
  let closed = false;

  function here(): Producer<T> {
    latest = contexts.here(latest);
    let producer = made.get(latest);
    if (!producer) {
      if (closed) {
        throw withOutcome(closedError(`the producer of ${topic}`), "not-sent");
      }
      producer = latest.own.resumeProducer<T>(handle.parts).producer;
      made.set(latest, producer);
    }
    return producer;
  }

  /** That of this request, where it has been used. */
  function used(): Producer<T> | undefined {
    const context = contexts.find(latest);
    return context && made.get(context);
  }

  async function close(closeOptions = {}): Promise<void> {
    checkCloseOptions(closeOptions);
    closed = true;
    await used()?.close(closeOptions);
  }

  return {
    send(payload, sendOptions) {
      try {
        return here().send(payload, sendOptions);
      } catch (error) {
        return Promise.reject(error);
      }
    },
    ready: async () => used()?.ready(),
    writable: (writableOptions) => here().writable(writableOptions),
    flush: async () => used()?.flush(),
    close,
    topic,
    name,
    partitions,
    dispatch,
    [Symbol.asyncDispose]: () => close(),
  };
}
