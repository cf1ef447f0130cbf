/**
 * Returns the word in `candidates` that the user most likely meant to type, or `undefined` if no word is close enough.
 */
export function findSimilar(input: string, candidates: readonly string[]): string | undefined {
  const word = input.toLowerCase();
  const [nearest] = candidates
    .map((other) => ({ other, distance: editDistance(word, other.toLowerCase()) }))
    .filter(({ other, distance }) => distance <= Math.max(word.length, other.length) / 3)
    .toSorted((a, b) => a.distance - b.distance);
  // Fall back to a unique prefix match, so that `consumer` suggests `consume` and `attr` suggests `attribute`.
  const prefixMatches = candidates.filter(
    (other) => word.length > 1 && (other.startsWith(word) || word.startsWith(other)),
  );
  return nearest?.other ?? (prefixMatches.length === 1 ? prefixMatches[0] : undefined);
}

/** Edit distance with insertions, deletions, substitutions and transpositions (optimal string alignment). */
function editDistance(a: string, b: string): number {
  let secondLastRow: number[] = [];
  let lastRow = Array.from({ length: b.length + 1 }, (_, j) => j);
  for (let i = 1; i <= a.length; i++) {
    const row = [i];
    for (let j = 1; j <= b.length; j++) {
      const cost = a[i - 1] === b[j - 1] ? 0 : 1;
      const isTransposed = i > 1 && j > 1 && a[i - 1] === b[j - 2] && a[i - 2] === b[j - 1];
      row[j] = Math.min(
        cellAt(lastRow, j) + 1,
        cellAt(row, j - 1) + 1,
        cellAt(lastRow, j - 1) + cost,
        isTransposed ? cellAt(secondLastRow, j - 2) + 1 : Number.POSITIVE_INFINITY,
      );
    }
    secondLastRow = lastRow;
    lastRow = row;
  }
  return cellAt(lastRow, b.length);
}

function cellAt(row: readonly number[], i: number): number {
  return row[i] ?? 0;
}
