import { expireAfter } from "../../lib/expiry.ts";
import type { Cancelable, CreateStreamingTransport } from "../broker-transport.ts";
import { CallFailure } from "../call-failure.ts";

/** So many leave before the server has said how many it takes, as over node:http2. */
const atFirst = 100;

/**
 * Has calls wait until the server takes one more. Those that are made by Connect would wait below it, which it does not tell, and in the time that the broker
 * has for its answer.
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

    /** One more leaves. Gives what is to be called when it is over. */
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
        const stopWaiting = expireAfter(call.timeoutMs, () => {
          waiting.delete(begin);
          listener.onFailure(new CallFailure("refused", `${url} did not take the call in time`));
        });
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
        // The caller has looked for room (cluster/stream-room.ts).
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
