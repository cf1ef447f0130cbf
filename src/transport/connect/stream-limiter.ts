import { expireAfter } from "../../lib/timeout.ts";
import type { Cancelable, CreateStreamingTransport } from "../broker-transport.ts";
import { CallFailure } from "../call-failure.ts";

/**
 * The limit on concurrent streams that applies until the server advertises its own limit. Matches the default of
 * node:http2.
 */
const initialMaxStreams = 100;

/**
 * Queues unary calls while the server's limit on concurrent streams is reached. Without this queue, the calls would
 * wait in the HTTP/2 layer underneath Connect, and the wait would count toward the response timeout.
 */
export function withStreamLimit(create: CreateStreamingTransport): CreateStreamingTransport {
  return (url, options) => {
    const waiting = new Set<() => void>();
    let maxStreams = initialMaxStreams;
    let activeStreams = 0;

    const transport = create(url, {
      ...options,
      onMaxStreams(count) {
        maxStreams = count;
        options.onMaxStreams?.(count);
        beginNext();
      },
    });

    function beginNext(): void {
      for (const begin of waiting) {
        if (activeStreams >= maxStreams) {
          return;
        }
        waiting.delete(begin);
        begin();
      }
    }

    /** Occupies a stream slot and returns a function that releases it. */
    function acquireSlot(): () => void {
      let isReleased = false;
      activeStreams++;
      return () => {
        if (!isReleased) {
          isReleased = true;
          activeStreams--;
          beginNext();
        }
      };
    }

    return {
      unary(call, listener) {
        let running: Cancelable | undefined;
        let releaseSlot = () => {};
        let cancelTimeout: (() => void) | undefined;
        const begin = () => {
          cancelTimeout?.();
          releaseSlot = acquireSlot();
          running = transport.unary(call, {
            onResponse(response) {
              releaseSlot();
              listener.onResponse(response);
            },
            onFailure(failure) {
              releaseSlot();
              listener.onFailure(failure);
            },
          });
        };
        if (waiting.size === 0 && activeStreams < maxStreams) {
          begin();
        } else {
          cancelTimeout = expireAfter(() => {
            waiting.delete(begin);
            listener.onFailure(new CallFailure("refused", `${url} did not accept the call in time`));
          }, call.timeoutMs);
          waiting.add(begin);
          beginNext();
        }
        return {
          cancel() {
            cancelTimeout?.();
            waiting.delete(begin);
            running?.cancel();
            releaseSlot();
          },
        };
      },
      stream(call, listener) {
        // The caller has already checked for capacity (cluster/connections/stream-capacity.ts).
        const releaseSlot = acquireSlot();
        const { cancel, release } = transport.stream(call, {
          onOpen: () => listener.onOpen(),
          onMessage: (message) => listener.onMessage(message),
          onEnd() {
            releaseSlot();
            listener.onEnd();
          },
          onFailure(failure) {
            releaseSlot();
            listener.onFailure(failure);
          },
        });
        return {
          release,
          cancel() {
            cancel();
            releaseSlot();
          },
        };
      },
      close: transport.close,
    };
  };
}
