// RxJS's `from()` requests the next value as soon as it has emitted one, although operators such as `concatMap` only
// queue it. It prefers the interop method of Observables to iteration, which identifies it even in a minified bundle.

interface Observer<V> {
  next(value: V): void;
  error(reason: unknown): void;
  complete(): void;
}

/** Returns the properties through which RxJS subscribes to an iterable. `iterate` is called for each subscriber. */
export function observableInterop<V>(iterate: () => AsyncIterator<V> & { onReadAhead?(): void }): object {
  function subscribe(observer: Observer<V>): { unsubscribe(): void } {
    const values = iterate();
    values.onReadAhead?.();
    void emitAll(values, observer);
    return { unsubscribe: () => void values.return?.() };
  }
  const method = () => ({ subscribe });
  // RxJS uses the symbol only if a polyfill has defined it before RxJS was loaded.
  const { observable = "@@observable" } = Symbol as { observable?: symbol };
  return { "@@observable": method, [observable]: method };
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
