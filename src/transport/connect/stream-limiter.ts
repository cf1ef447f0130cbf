import { expireAfter } from "../../lib/timeout.ts";
import type { Cancelable, CreateStreamingTransport } from "../broker-transport.ts";
import { CallFailure } from "../call-failure.ts";

/**
 * The limit on concurrent streams that applies until the server advertises its own limit. Matches the default of
 * node:http2.
 */
const atFirst = 100;

/**
 * Queues unary calls while the server's limit on concurrent streams is reached. Without this queue, the calls would
 * wait in the HTTP/2 layer underneath Connect, and the wait would count toward the response timeout.
 */
export function inTurns(create: CreateStreamingTransport): CreateStreamingTransport {
  return (url, options) => {
    const waiting = new Set<() => void>();
    let allowed = atFirst;
    let used = 0;

    const transport = create(url, {
      ...options,
      onMaxStreams(count) {
        allowed = count;
        options.onMaxStreams?.(count);
        beginNext();
      },
    });

    function beginNext(): void {
      for (const begin of waiting) {
        if (used >= allowed) {
          return;
        }
        waiting.delete(begin);
        begin();
      }
    }

    /** Occupies a stream slot and returns a function that releases it. */
    function leave(): () => void {
      let isOver = false;
      used++;
      return () => {
        if (!isOver) {
          isOver = true;
          used--;
          beginNext();
        }
      };
    }

    return {
      unary(call, listener) {
        let running: Cancelable | undefined;
        let end = () => {};
        const begin = () => {
          stopWaiting();
          end = leave();
          running = transport.unary(call, {
            onAnswer(answer) {
              end();
              listener.onAnswer(answer);
            },
            onFailure(failure) {
              end();
              listener.onFailure(failure);
            },
          });
        };
        const stopWaiting = expireAfter(() => {
          waiting.delete(begin);
          listener.onFailure(new CallFailure("refused", `${url} did not accept the call in time`));
        }, call.timeoutMs);
        waiting.add(begin);
        beginNext();
        return {
          cancel() {
            stopWaiting();
            waiting.delete(begin);
            running?.cancel();
            end();
          },
        };
      },
      stream(call, listener) {
        // The caller has already checked for capacity (cluster/connections/stream-capacity.ts).
        const end = leave();
        const { cancel, taken } = transport.stream(call, {
          onOpen: () => listener.onOpen(),
          onMessage: (message) => listener.onMessage(message),
          onEnd() {
            end();
            listener.onEnd();
          },
          onFailure(failure) {
            end();
            listener.onFailure(failure);
          },
        });
        return {
          taken,
          cancel() {
            cancel();
            end();
          },
        };
      },
      close: transport.close,
    };
  };
}
