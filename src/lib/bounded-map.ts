/** Sets a map entry. If the map then has more than `limit` entries, evicts the least recently set entry. */
export function setNewest<K, V>(entries: Map<K, V>, key: K, value: V, limit: number): void {
  entries.delete(key);
  entries.set(key, value);
  if (entries.size > limit) {
    const [oldest] = entries.keys();
    entries.delete(oldest as K);
  }
}
