/** Remembers between `size` and twice `size` recent values. Evicting them individually would cost more. */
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
