/**
 * Returns a function that resolves with the result of `load`, and calls it only until it has succeeded. The promise is
 * not cached, because a Worker must not await a promise from another request.
 */
export function loadOnce<T extends object>(load: () => Promise<T>): () => Promise<T> {
  let loaded: T | undefined;
  return async () => {
    loaded ??= await load();
    return loaded;
  };
}
