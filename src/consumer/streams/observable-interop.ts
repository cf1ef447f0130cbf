// RxJS's `from()` requests the next value as soon as it has emitted one, although operators such as `concatMap` only
// queue it. It prefers the interop method of Observables to iteration, which identifies it even in a minified bundle.

interface Observer<V> {
  next(value: V): void;
  error(reason: unknown): void;
  complete(): void;
}

type Source<V> = { [Symbol.asyncIterator](): AsyncIterator<V> & { onReadAhead?(): void } };

/** Lets RxJS subscribe to an iterable. The method is not enumerable, because a copy may have another iterator. */
export function withObservableInterop<T extends Source<unknown>>(iterable: T): T {
  function subscribe(observer: Observer<unknown>): { unsubscribe(): void } {
    const values = iterable[Symbol.asyncIterator]();
    values.onReadAhead?.();
    void emitAll(values, observer);
    return { unsubscribe: () => void values.return?.() };
  }
  const method = { value: () => ({ subscribe }) };
  // RxJS uses the symbol only if a polyfill has defined it before RxJS was loaded.
  const { observable = "@@observable" } = Symbol as { observable?: symbol };
  return Object.defineProperties(iterable, { "@@observable": method, [observable]: method });
}

async function emitAll<V>(values: AsyncIterator<V>, observer: Observer<V>): Promise<void> {
  try {
    for await (const value of { [Symbol.asyncIterator]: () => values }) {
      observer.next(value);
    }
    observer.complete();
  } catch (reason) {
    observer.error(reason);
  }
}
