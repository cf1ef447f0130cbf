import { inheritedReason, noLongerNeeded, unlessAborted } from "./abort.ts";

/**
 * Deduplicates concurrent calls: callers with the same key share one run of `operation`. Results are not cached. A
 * caller whose `signal` aborts is rejected with the signal's reason. When no caller is left, the signal passed to
 * `operation` aborts, and the next caller starts a new run.
 */
export type SingleFlight<K, V> = (
  key: K,
  operation: (signal: AbortSignal) => Promise<V>,
  signal?: AbortSignal,
) => Promise<V>;

interface Flight<V> {
  result: Promise<V>;
  waiterCount: number;
  controller: AbortController;
}

export function singleFlight<K, V>(): SingleFlight<K, V> {
  const running = new Map<K, Flight<V>>();

  function start(key: K, operation: (signal: AbortSignal) => Promise<V>): Flight<V> {
    const controller = new AbortController();
    const flight: Flight<V> = { result: operation(controller.signal), waiterCount: 0, controller };
    running.set(key, flight);
    const onSettled = () => {
      if (running.get(key) === flight) {
        running.delete(key);
      }
    };
    flight.result.then(onSettled, onSettled);
    return flight;
  }

  return async (key, operation, signal) => {
    signal?.throwIfAborted();
    const flight = running.get(key) ?? start(key, operation);
    flight.waiterCount++;
    try {
      return await unlessAborted(flight.result, signal);
    } finally {
      if (--flight.waiterCount === 0) {
        if (running.get(key) === flight) {
          running.delete(key);
        }
        flight.controller.abort(signal?.aborted ? inheritedReason(signal) : noLongerNeeded);
      }
    }
  };
}
