import type { Message } from "../consumer/message.ts";
import type { Handler, Subscription } from "../consumer/subscription.ts";
import { isDanubeError } from "../errors.ts";
import { onAbort } from "../lib/abort.ts";
import { type LockstepSource, lockstepStream } from "../lib/lockstep-stream.ts";
import { now } from "../lib/time.ts";
import type { OpenTelemetryApi } from "./api.ts";
import { enterContext } from "./enter-context.ts";
import type { OperationEnd, Running } from "./operations.ts";

/** Starts the processing span for a message or batch. `around` is the application's active context at delivery. */
export type Process<Context> = (
  messages: Message<unknown> | readonly Message<unknown>[],
  around: Context,
  /** How long the application waited to receive the messages, in milliseconds. */
  waitedMs?: number,
) => Running<Context>;

/** Wraps a subscription to trace the messages that it delivers. Calls `onClosed` after the subscription closes. */
export function instrumentSubscription<T, Context>(
  subscription: Subscription<T>,
  api: OpenTelemetryApi<Context>,
  process: Process<Context>,
  onClosed: () => void,
): Subscription<T> {
  /** Wraps an iterator to trace each message or batch. Each span ends when the application requests the next value. */
  function watch<V extends Message<T> | Message<T>[]>(values: AsyncIterableIterator<V>): AsyncIterableIterator<V> {
    let current: Running<Context> | undefined;
    let around: Context | undefined;

    function over(): void {
      current?.end();
      current = undefined;
    }

    /**
     * Starts the processing span and wraps the iterator result. The result's getters run inside the caller's loop, so
     * they can make the span's context active for the loop body.
     */
    function given(result: IteratorResult<V>, outside: Context, askedAt: number): IteratorResult<V> {
      const { done, value } = result;
      current = done ? undefined : process(value, outside, now() - askedAt);
      const context = current?.context ?? outside;
      const enter = <R>(then: R): R => {
        enterContext(api, context);
        return then;
      };
      return done
        ? {
            get done() {
              return enter(true as const);
            },
            value,
          }
        : {
            done: false,
            get value() {
              return enter(value);
            },
          };
    }

    function leave(): void {
      over();
      if (around !== undefined) {
        enterContext(api, around);
      }
    }

    // These methods are not async, because the subscription inspects the async context of its caller.
    const watching: AsyncIterableIterator<V> & LockstepSource<V> = {
      onReadAhead: () => (values as LockstepSource<V>).onReadAhead?.(),
      next() {
        over();
        around ??= api.context.active();
        const outside = around;
        const askedAt = now();
        return values.next().then((result) => given(result, outside, askedAt));
      },
      return(value) {
        leave();
        return values.return?.(value) ?? Promise.resolve({ done: true, value: undefined });
      },
      throw(reason) {
        leave();
        return values.throw?.(reason) ?? Promise.reject(reason);
      },
      [Symbol.asyncIterator]: () => watching,
    };
    return watching;
  }

  /** Wraps a handler to trace each attempt. The span ends when the handler settles or times out. */
  function watchHandler(handler: Handler<T>, hasTimeout: boolean): Handler<T> {
    return async (message, context) => {
      const operation = process(message, api.context.active());
      let hasEnded = false;
      const end = (result?: OperationEnd) => {
        if (!hasEnded) {
          hasEnded = true;
          operation.end(result);
        }
      };
      // Reading `signal` allocates it, which most handlers avoid.
      onAbort(hasTimeout ? context.signal : undefined, () => {
        const { reason } = context.signal;
        if (isDanubeError(reason) && reason.code === "TIMEOUT") {
          end({ error: { reason } });
        }
      });
      try {
        await api.context.with(operation.context, () => handler(message, context));
      } catch (reason) {
        end({ error: { reason } });
        throw reason;
      }
      end();
    };
  }

  const messages: Subscription<T>["messages"] = (options) => watch(subscription.messages(options));
  const close: Subscription<T>["close"] = (options) => subscription.close(options).then(onClosed);
  return {
    ...subscription,
    messages,
    readable: (options) => lockstepStream(messages(options)),
    batches: (options) => watch(subscription.batches(options)),
    run(handler, options) {
      const hasTimeout = options?.handlerTimeoutMs !== undefined;
      return subscription.run(typeof handler === "function" ? watchHandler(handler, hasTimeout) : handler, options);
    },
    close,
    [Symbol.asyncIterator]: () => messages(),
    [Symbol.asyncDispose]: () => close(),
  };
}
