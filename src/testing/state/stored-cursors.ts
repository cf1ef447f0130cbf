/** Real brokers drop trailing slashes from a metadata path, so "billing" and "billing/" share one stored cursor. */
const keyOf = (subscription: string): string => subscription.replace(/(?<!\/)\/+$/, "");

/** A topic's cursors in the cluster metadata, by subscription name. */
export class StoredCursors {
  readonly #cursors = new Map<string, bigint>();

  get(subscription: string): bigint | undefined {
    return this.#cursors.get(keyOf(subscription));
  }

  set(subscription: string, cursor: bigint): void {
    this.#cursors.set(keyOf(subscription), cursor);
  }

  delete(subscription: string): void {
    this.#cursors.delete(keyOf(subscription));
  }
}
