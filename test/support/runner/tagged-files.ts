/** Whether a unit test file sets tags, or imports shared cases that may. select-part.ts fails for a file that this misses. */
export function mayHaveTags(source: string): boolean {
  return /\btags\b|-cases\.ts"/.test(source);
}
