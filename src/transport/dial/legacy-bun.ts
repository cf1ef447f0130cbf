// A workaround for Bun before 1.4. Delete this file when those versions are no longer supported.

import { endOfTurn } from "../../lib/event-loop.ts";
import { isRuntimeBefore } from "../../lib/runtime-version.ts";
import type { ByteStreamListener } from "./byte-stream.ts";

/** The size of Bun's buffer for decrypted bytes. */
const readBufferBytes = 512 * 1024;

/**
 * Wraps `listener` to defer the delivery of a full TLS read buffer, and of all later events, to the next turn of the
 * event loop. Bun delivers a full buffer before it has decrypted the rest of the input. A TLS write during that
 * callback or its microtasks discards the remaining input, which breaks the connection.
 */
export function deferFullReads(url: string, listener: ByteStreamListener): ByteStreamListener {
  if (!url.startsWith("https:") || !isRuntimeBefore("Bun", "1.4")) {
    return listener;
  }
  const deferred: (() => void)[] = [];

  function deliver(event: () => void, mustDefer: boolean): void {
    if (deferred.length > 0) {
      deferred.push(event);
    } else if (mustDefer) {
      deferred.push(event);
      endOfTurn(flush);
    } else {
      event();
    }
  }

  function flush(): void {
    for (const event of deferred.splice(0)) {
      event();
    }
  }

  return {
    ...listener,
    onBytes: (chunk) => deliver(() => listener.onBytes(chunk), chunk.length >= readBufferBytes),
    onClose: (failure) => deliver(() => listener.onClose(failure), false),
  };
}
