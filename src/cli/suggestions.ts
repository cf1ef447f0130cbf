/** Returns the word in `known` that the user most likely meant to type, or `undefined` if no word is close enough. */
export function similar(typed: string, known: readonly string[]): string | undefined {
  const word = typed.toLowerCase();
  const [nearest] = known
    .map((other) => ({ other, distance: distance(word, other.toLowerCase()) }))
    .filter(({ other, distance }) => distance <= Math.max(word.length, other.length) / 3)
    .toSorted((a, b) => a.distance - b.distance);
  // Fall back to a unique prefix match, so that `consumer` suggests `consume` and `attr` suggests `attribute`.
  const begun = known.filter((other) => word.length > 1 && (other.startsWith(word) || word.startsWith(other)));
  return nearest?.other ?? (begun.length === 1 ? begun[0] : undefined);
}

/** Edit distance with insertions, deletions, substitutions and transpositions (optimal string alignment). */
function distance(a: string, b: string): number {
  let before: number[] = [];
  let last = Array.from({ length: b.length + 1 }, (_, j) => j);
  for (let i = 1; i <= a.length; i++) {
    const row = [i];
    for (let j = 1; j <= b.length; j++) {
      const mistaken = a[i - 1] === b[j - 1] ? 0 : 1;
      const isExchanged = i > 1 && j > 1 && a[i - 1] === b[j - 2] && a[i - 2] === b[j - 1];
      row[j] = Math.min(
        at(last, j) + 1,
        at(row, j - 1) + 1,
        at(last, j - 1) + mistaken,
        isExchanged ? at(before, j - 2) + 1 : Number.POSITIVE_INFINITY,
      );
    }
    before = last;
    last = row;
  }
  return at(last, b.length);
}

function at(row: readonly number[], i: number): number {
  return row[i] ?? 0;
}
