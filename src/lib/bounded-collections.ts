/** Sets a map entry. If the map then has more than `limit` entries, evicts the least recently set entry. */
export function setBounded<K, V>(entries: Map<K, V>, key: K, value: V, limit: number): void {
  entries.delete(key);
  entries.set(key, value);
  if (entries.size > limit) {
    const [oldest] = entries.keys();
    entries.delete(oldest as K);
  }
}

/**
 * A set that retains at least the `size` most recently added values, and at most twice as many. Old values are evicted
 * in batches, which is cheaper than evicting them individually.
 */
export class RecentSet<T> {
  readonly #size: number;
  #newer: Set<T> | undefined;
  #older: Set<T> | undefined;

  constructor(size: number) {
    this.#size = size;
  }

  add(value: T): void {
    this.#newer ??= new Set();
    if (this.#newer.add(value).size >= this.#size) {
      this.#older = this.#newer;
      this.#newer = undefined;
    }
  }

  has(value: T): boolean {
    return this.#newer?.has(value) === true || this.#older?.has(value) === true;
  }
}
