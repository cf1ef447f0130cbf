/** Number of additions between two copies, per entry. A copy then costs a fraction of these additions. */
const additionsPerEntry = 4;
const minEntries = 10;

/**
 * A long-lived map of short-lived entries. V8 retains the deleted entries of a long-lived `Map` until the next full
 * collection, so the entries regularly move to a new one.
 */
export class TurnoverMap<K, V> {
  #entries = new Map<K, V>();
  #additions = 0;

  /** The entries. Do not keep this view, because it may miss the changes that follow a `set`. */
  get current(): ReadonlyMap<K, V> {
    return this.#entries;
  }

  get(key: K): V | undefined {
    return this.#entries.get(key);
  }

  set(key: K, value: V): void {
    if (++this.#additions >= additionsPerEntry * Math.max(minEntries, this.#entries.size)) {
      this.#entries = new Map(this.#entries);
      this.#additions = 0;
    }
    this.#entries.set(key, value);
  }

  delete(key: K): void {
    this.#entries.delete(key);
  }
}
