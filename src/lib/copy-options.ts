/** Like a spread, but also copies the `names` that `options` inherits, such as the getters of a class. */
export function copyOptions<T extends object>(options: T, names: readonly string[]): T {
  const copy = { ...options };
  for (const name of names as readonly (keyof T)[]) {
    if (name in options && !(name in copy)) {
      const value = options[name];
      copy[name] = typeof value === "function" ? value.bind(options) : value;
    }
  }
  return copy;
}
