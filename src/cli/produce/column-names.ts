/** Reduces a name to what all of its spellings share: `Unit Price`, `unit_price` and `unitPrice` are the same name. */
export function normalizeName(name: string): string {
  return name.toLowerCase().replaceAll(/[\s_-]+/g, "");
}

/** From the strictest to the loosest, so that `ID` finds `id` even if there is also an `_id`. */
const normalizers: readonly ((name: string) => string)[] = [
  (name) => name,
  (name) => name.trim(),
  (name) => name.trim().toLowerCase(),
  normalizeName,
];

/** Creates a function that returns the closest spellings of a name among `candidates`. */
export function createNameFinder(candidates: readonly string[]): (name: string) => readonly string[] {
  const indexes = normalizers.map((normalize) => {
    const index = new Map<string, string[]>();
    for (const candidate of new Set(candidates)) {
      const key = normalize(candidate);
      index.set(key, [...(index.get(key) ?? []), candidate]);
    }
    return { normalize, index };
  });
  return (name) => indexes.map(({ normalize, index }) => index.get(normalize(name))).find(Boolean) ?? [];
}
