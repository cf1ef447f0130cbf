// Follows a value through a chain of piped Node streams. Node reports the completion of a write only to the stream
// that made it, so this file uses private stream state to find and observe the later stages. Delete it when Node has a
// public way to wait until a chain of streams is idle.

import { unlessAborted } from "../../lib/abort.ts";

/** The subset of Node's `Writable` and `Duplex` used here. */
export interface NodeWritable {
  write(value: unknown, done: (error?: unknown) => void): unknown;
  end(): unknown;
  on(event: string, listener: () => void): unknown;
  once(event: "close", listener: () => void): unknown;
  removeListener(event: string, listener: () => void): unknown;
  readonly destroyed?: boolean;
  readonly errored?: unknown;
  readonly writableLength?: number;
  readonly writableObjectMode?: boolean;
  readonly readableLength?: number;
  readonly readableDidRead?: boolean;
  readonly _transform?: unknown;
  readonly _flush?: unknown;
  readonly _readableState?: { readonly pipes: NodeWritable[] };
  readonly _writableState?: { needDrain: boolean };
}

/**
 * Writes `value`, and waits until it has left the buffers of the stream and of all downstream streams. Resolves with
 * `true` if the value is known to be written or discarded, and with `false` if a stage may still hold it.
 */
export async function writeThrough(first: NodeWritable, value: unknown, signal: AbortSignal): Promise<boolean> {
  // Collect the chain before writing, because a stream that fails is unpiped.
  const chain = chainOf(first);
  const emitters = new Set<NodeWritable>();
  let wake = () => {};
  function onOutput(stage: NodeWritable): void {
    emitters.add(stage);
    wake();
  }
  const cleanups = chain.flatMap((stage) => [
    // A stream that fails emits "unpipe". An "error" listener would suppress unhandled errors.
    ...["drain", "unpipe", "close"].map((event) => listen(stage, event, () => wake())),
    // A "data" listener would drain a stream that nothing else reads.
    ...(isPiped(stage) ? [listen(stage, "data", () => onOutput(stage))] : []),
  ]);
  try {
    const write = new Promise<void>((resolve, reject) =>
      first.write(value, (error) => (error ? reject(error) : resolve())),
    );
    await unlessAborted(write, signal);
    for (;;) {
      signal.throwIfAborted();
      const failed = chain.find(({ destroyed, errored }) => destroyed || errored);
      if (failed) {
        throw failed.errored ?? new Error("the stream was closed before a message was written");
      }
      const busy = chain.find((stage) => stage.writableLength || (isPiped(stage) && stage.readableLength));
      if (!busy) {
        return !mayHoldValue(first, emitters);
      }
      const changed = new Promise<void>((resolve) => (wake = resolve));
      if (busy.writableLength) {
        requestDrain(busy, wake);
      }
      await unlessAborted(changed, signal);
    }
  } finally {
    for (const cleanup of cleanups) {
      cleanup();
    }
  }
}

const destinationsOf = (stage: NodeWritable): NodeWritable[] => stage._readableState?.pipes ?? [];
const isPiped = (stage: NodeWritable): boolean => destinationsOf(stage).length > 0;

/** Returns the stream and all downstream streams, upstream first. */
function chainOf(first: NodeWritable): NodeWritable[] {
  // A set, because a socket can be piped back into the chain.
  const chain = new Set([first]);
  for (const stage of chain) {
    for (const destination of destinationsOf(stage)) {
      chain.add(destination);
    }
  }
  return [...chain];
}

function listen(stage: NodeWritable, event: string, listener: () => void): () => void {
  stage.on(event, listener);
  return () => void stage.removeListener(event, listener);
}

/** Makes the stream report when its pending writes complete, either with a "drain" event or by calling `onDrained`. */
function requestDrain(stage: NodeWritable, onDrained: () => void): void {
  if (stage._writableState) {
    // Node emits "drain" only if this flag is set, which it does by itself only when the buffer is full.
    stage._writableState.needDrain = true;
  } else {
    // HTTP requests and responses are not `Writable`s. An empty write completes after the earlier ones.
    stage.write("", onDrained);
  }
}

/**
 * Returns whether a value that `stage` received may be unwritten although the chain is idle. `emitters` contains the
 * piped stages that produced output for the value.
 */
function mayHoldValue(stage: NodeWritable, emitters: ReadonlySet<NodeWritable>): boolean {
  if (!stage._readableState) {
    return false;
  }
  if (!stage._transform) {
    // A socket is a destination. Any other `Duplex` hides its inner stages: `compose` and `Duplex.from`, which assign
    // `_write`, complete a write before those stages have processed it.
    return isPiped(stage) || Object.hasOwn(stage, "_write");
  }
  if (!isPiped(stage) && (stage.readableLength || stage.readableDidRead)) {
    // The output goes to a reader that cannot be followed, or to none.
    return true;
  }
  // A transform that keeps data needs the `flush` or `final` option to emit the rest. Others can only filter.
  const canBuffer = !!stage._flush || Object.hasOwn(stage, "_final");
  if (!emitters.has(stage)) {
    return canBuffer;
  }
  // A transform of bytes, such as gzip or a cipher, can emit part of its input and keep the rest.
  const buffersBytes = canBuffer && !stage.writableObjectMode;
  return buffersBytes || destinationsOf(stage).some((destination) => mayHoldValue(destination, emitters));
}
