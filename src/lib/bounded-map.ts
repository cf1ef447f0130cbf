/** Sets an entry, and evicts the least recently set one if there are more than `limit`. */
export function setNewest<K, V>(entries: Map<K, V>, key: K, value: V, limit: number): void {
  entries.delete(key);
  entries.set(key, value);
  if (entries.size > limit) {
    const [oldest] = entries.keys();
    entries.delete(oldest as K);
  }
}
