import { now } from "./time.ts";

/** The limit is per code, so that a flood of one warning does not suppress the others. */
const maxPerCode = 100;

interface Entry<W> {
  readonly warning: W;
  /** Until this time, the same message belongs to the same incident. */
  readonly activeUntil: number;
}

/** Decides which warnings are emitted, and keeps the latest ones. */
export class WarningLog<W extends { code: string; message: string }> {
  /** By code and message, least recently raised first. */
  readonly #entries = new Map<string, Map<string, Entry<W>>>();
  readonly #emitted = new Set<W>();

  /**
   * Returns `false` if the warning is still active, or if too many others with its code are.
   *
   * @param activeMs How long the warning stays active after each call.
   */
  add(warning: W, activeMs: number): boolean {
    const { code, message } = warning;
    const entries = this.#entries.get(code) ?? new Map<string, Entry<W>>();
    this.#entries.set(code, entries);
    const time = now();
    const activeUntil = time + activeMs;
    const existing = entries.get(message);
    const replaced = existing ?? (entries.size < maxPerCode ? undefined : entries.values().next().value);
    if (replaced && time < replaced.activeUntil) {
      if (existing) {
        entries.delete(message);
        entries.set(message, { warning: existing.warning, activeUntil });
      }
      return false;
    }
    if (replaced) {
      entries.delete(replaced.warning.message);
      this.#emitted.delete(replaced.warning);
    }
    entries.set(message, { warning, activeUntil });
    this.#emitted.add(warning);
    return true;
  }

  /** Returns the warnings in the order in which they were emitted. */
  list(): W[] {
    return [...this.#emitted];
  }
}
