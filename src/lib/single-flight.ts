import { unlessAborted } from "./abort.ts";

/**
 * Deduplicates concurrent calls: callers with the same key share one run of `work`. Results are not cached. A caller
 * whose `signal` aborts is rejected with the signal's reason. When no caller is left, the signal passed to `work`
 * aborts, and the next caller starts a new run.
 */
export type SingleFlight<K, V> = (
  key: K,
  work: (abandoned: AbortSignal) => Promise<V>,
  signal?: AbortSignal,
) => Promise<V>;

interface Flight<V> {
  result: Promise<V>;
  waiting: number;
  abandoned: AbortController;
}

export function singleFlight<K, V>(): SingleFlight<K, V> {
  const running = new Map<K, Flight<V>>();

  function start(key: K, work: (abandoned: AbortSignal) => Promise<V>): Flight<V> {
    const abandoned = new AbortController();
    const flight: Flight<V> = { result: work(abandoned.signal), waiting: 0, abandoned };
    running.set(key, flight);
    const land = () => {
      if (running.get(key) === flight) {
        running.delete(key);
      }
    };
    flight.result.then(land, land);
    return flight;
  }

  return async (key, work, signal) => {
    signal?.throwIfAborted();
    const flight = running.get(key) ?? start(key, work);
    flight.waiting++;
    try {
      return await unlessAborted(flight.result, signal);
    } finally {
      if (--flight.waiting === 0) {
        if (running.get(key) === flight) {
          running.delete(key);
        }
        flight.abandoned.abort();
      }
    }
  };
}
