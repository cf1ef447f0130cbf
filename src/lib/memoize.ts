/** Caches every result of `fn` by its arguments, without a limit. For the state of one operation. */
export function memoize<A extends (string | number | bigint | undefined)[], R>(
  fn: (...args: A) => R,
): (...args: A) => R {
  const results = new Map<string, R>();
  return (...args) => {
    const key = JSON.stringify(args.map(String));
    if (!results.has(key)) {
      results.set(key, fn(...args));
    }
    return results.get(key) as R;
  };
}
