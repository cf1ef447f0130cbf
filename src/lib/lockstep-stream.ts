import { endOfTurn } from "./end-of-turn.ts";
import { unlessAborted } from "./single-flight.ts";
import { sleep } from "./sleep.ts";

/** The subset of Node's `Writable` used here. `_readableState` is the only way to find a `Transform`'s destinations. */
interface NodeWritable {
  write(value: unknown, done: (error?: unknown) => void): unknown;
  end(): unknown;
  once(event: "close", listener: () => void): unknown;
  readonly destroyed?: boolean;
  readonly errored?: unknown;
  readonly writableLength?: number;
  readonly _readableState?: { length: number; pipes: NodeWritable[] };
}

type Listener = (error?: unknown) => void;

/**
 * Returns a web stream that pulls the next value only after the previous value has been written, regardless of the
 * destination's buffer size. Node's `pipeline` would read ahead from a web stream to fill that buffer. To prevent this,
 * the stream also has the methods of a Node stream, which makes `pipeline` call its `pipe` method.
 */
export function lockstepStream<V>(values: AsyncIterator<V>): ReadableStream<V> {
  const listeners = new Map<string, Set<Listener>>();
  const destroyed = new AbortController();
  let isPiped = false;
  let isCanceled = false;
  let written: Promise<void> | undefined;
  let onWritten = () => {};

  const source: UnderlyingDefaultSource<V> = {
    async pull(controller) {
      await written;
      const { done, value } = await values.next();
      if (done && !isCanceled) {
        controller.close();
      } else if (!isCanceled) {
        written = isPiped ? new Promise((resolve) => (onWritten = resolve)) : undefined;
        controller.enqueue(value);
      }
    },
    async cancel() {
      isCanceled = true;
      await values.return?.();
    },
  };
  const stream = new ReadableStream<V>(source, { highWaterMark: 0 });
  const nativePipeTo = stream.pipeTo.bind(stream);

  function pipeInto(write: (value: V) => Promise<void>, sink: UnderlyingSink<V>, options?: StreamPipeOptions) {
    isPiped = true;
    return nativePipeTo(new WritableStream({ ...sink, write: (value) => write(value).then(onWritten) }), options);
  }

  async function pipeTo(destination: WritableStream<V>, options?: StreamPipeOptions, passed?: () => Promise<void>) {
    const writer = destination.getWriter();
    const sink: UnderlyingSink<V> = {
      start: (controller) => void writer.closed.catch((reason) => controller.error(reason)),
      close: () => writer.close(),
      abort: (reason) => writer.abort(reason),
    };
    await pipeInto((value) => writer.write(value).then(passed), sink, options).finally(() => writer.releaseLock());
  }

  /** Pipes through a transform. A value counts as written once it is accepted and all transform output is read. */
  function pipeThrough<R>(pair: ReadableWritablePair<R, V>, options?: StreamPipeOptions): ReadableStream<R> {
    const reader = pair.readable.getReader();
    const canceled = new AbortController();
    let isAsked = false;
    async function passed(): Promise<void> {
      await new Promise<void>(endOfTurn);
      while (!isAsked && !canceled.signal.aborted) {
        await sleep(1);
      }
      canceled.signal.throwIfAborted();
    }
    // A failure also surfaces on the transform's readable side.
    const piped = pipeTo(pair.writable, options, passed).catch(() => {});
    return lockstepStream<R>({
      async next() {
        isAsked = true;
        const result = await reader.read().catch((reason) => {
          canceled.abort(reason);
          return piped.then(() => Promise.reject(reason));
        });
        isAsked = result.done;
        return result as IteratorResult<R>;
      },
      async return() {
        canceled.abort();
        await Promise.allSettled([reader.cancel(), piped]);
        return { done: true, value: undefined };
      },
    });
  }

  function pipe(destination: NodeWritable, { end = true } = {}): NodeWritable {
    const emit = (event: string, error?: unknown) => {
      for (const listener of listeners.get(event) ?? []) {
        listener(error);
      }
    };
    destination.once("close", () => destroy(destination.errored));
    pipeInto((value) => writeThrough(destination, value, destroyed.signal), {}, { signal: destroyed.signal }).then(
      () => {
        emit("end");
        return end && destination.end();
      },
      (error) => emit("error", error),
    );
    return destination;
  }

  function on(event: string, listener: Listener): unknown {
    listeners.set(event, (listeners.get(event) ?? new Set()).add(listener));
    return stream;
  }

  const removeListener = (event: string, listener: Listener) => listeners.get(event)?.delete(listener);
  const destroy = (error?: unknown) => {
    destroyed.abort(error ?? undefined);
    // Cancel immediately, because `pipeline` does not wait for the pipe to abort.
    void source.cancel?.();
  };
  return Object.assign(stream, { pipeTo, pipeThrough, pipe, on, once: on, removeListener, destroy });
}

/** Resolves when the value has left the buffers of the stream and of all downstream streams. */
async function writeThrough(first: NodeWritable, value: unknown, signal: AbortSignal): Promise<void> {
  const chainOf = (one: NodeWritable): NodeWritable[] => [one, ...(one._readableState?.pipes ?? []).flatMap(chainOf)];
  // Collect the chain before writing, because a stream that fails is unpiped.
  const chain = chainOf(first);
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
    if (
      !chain.some(({ writableLength, _readableState: read }) => writableLength || (read?.pipes.length && read.length))
    ) {
      return;
    }
    await sleep(1);
  }
}
