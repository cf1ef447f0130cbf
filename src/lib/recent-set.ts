/** A set of the most recent `size` to `2 * size` values. Evicts in batches, which is cheaper than one at a time. */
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
