// Streams a topic to any number of browsers as server-sent events, through one subscription. A subscription for each
// browser would exhaust the broker, which keeps memory for every subscription name until it restarts.
import type { Danube, Message, Subscription } from "@danube-messaging/client";

export interface Broadcast {
  /** Responds with the messages that arrive from now on. The first call subscribes, and rejects if that fails. */
  respond(request: Request): Promise<Response>;
  /** Deletes the subscription, and ends all responses. */
  close(): Promise<void>;
}

/** A browser that falls this far behind is disconnected. Its EventSource then reconnects. */
const maxQueuedBytes = 1_000_000;
/** TCP detects a vanished browser only while the server writes to it. */
const heartbeatMs = 15_000;
const headers = {
  "content-type": "text/event-stream",
  "cache-control": "no-store, no-transform",
  // A keep-alive connection would delay the shutdown.
  connection: "close",
};

/** Performs no I/O. `dataOf` returns the data of a message's event. */
export function createBroadcast(danube: Danube, topic: string, dataOf: (message: Message) => string): Broadcast {
  // Subscribing again after a failure reuses this name.
  const subscription = `web-${crypto.randomUUID()}`;
  const browsers = new Set<ReadableStreamDefaultController<Uint8Array>>();
  const encoder = new TextEncoder();
  const closing = new AbortController();
  let subscribed: Promise<void> | undefined;
  let forwarding: Promise<void> | undefined;

  /** Never waits, so that a slow browser cannot delay the others. */
  function write(event: string): void {
    const bytes = encoder.encode(`${event}\n\n`);
    for (const browser of browsers) {
      if ((browser.desiredSize ?? 0) > 0) {
        browser.enqueue(bytes);
      } else {
        browsers.delete(browser);
        // Unlike close(), this frees the queue.
        browser.error(new Error("disconnected a browser that reads too slowly"));
      }
    }
  }

  async function forward(messages: Subscription): Promise<void> {
    const heartbeat = setInterval(write, heartbeatMs, ":");
    await messages
      .run((message) => write(`data: ${dataOf(message).replace(/\r\n?|\n/g, "\ndata: ")}`), { signal: closing.signal })
      .catch(console.error);
    clearInterval(heartbeat);
    await messages.close({ timeoutMs: 5_000 }).catch(console.error);
    // After a failure, the browsers reconnect, and the first one subscribes again.
    subscribed = undefined;
    for (const browser of browsers) {
      browser.close();
    }
    browsers.clear();
  }

  async function subscribe(): Promise<void> {
    const { signal } = closing;
    const create = { dispatch: "reliable" } as const;
    forwarding = forward(await danube.subscribe({ topic, subscription, temporary: true, create, signal }));
  }

  function openStream(signal: AbortSignal): ReadableStream<Uint8Array> {
    let browser: ReadableStreamDefaultController<Uint8Array>;
    return new ReadableStream<Uint8Array>(
      {
        start(controller) {
          browser = controller;
          browsers.add(browser);
          // Some servers send the headers only with the first bytes.
          browser.enqueue(encoder.encode(":\n\n"));
          // A server does not cancel a stream that it has not started to read.
          signal.addEventListener("abort", () => browsers.delete(browser) && browser.close());
        },
        cancel: () => void browsers.delete(browser),
      },
      new ByteLengthQueuingStrategy({ highWaterMark: maxQueuedBytes }),
    );
  }

  return {
    async respond({ signal }) {
      if (!closing.signal.aborted) {
        subscribed ??= subscribe().catch((error) => {
          subscribed = undefined;
          if (!closing.signal.aborted) {
            throw error;
          }
        });
        // A browser takes the headers to mean that it misses no further message.
        await subscribed;
      }
      // EventSource reconnects after an empty stream, but not after an error status.
      return new Response(signal.aborted || closing.signal.aborted ? "" : openStream(signal), { headers });
    },
    async close() {
      closing.abort();
      await subscribed;
      await forwarding;
    },
  };
}
