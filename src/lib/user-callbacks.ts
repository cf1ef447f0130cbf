import { classOf, isError } from "./cross-realm.ts";

// What comes of functions that are the user's own.

/**
 * What a function gave that was to answer at once. An async one gives a promise, which is no answer; its
 * rejection would have no handler, and would end the process.
 */
export function syncResult<T>(given: T): T {
  if (typeof given === "object" && classOf(given) === "Promise") {
    (given as Promise<unknown>).catch(() => {});
  }
  return given;
}

/** Calls one whose result no caller waits for. The console is told if it fails, as `failure`. */
export function callAside(callback: () => unknown, failure: string): void {
  const complain = (error: unknown) => console.error(`danube: ${failure}`, error);
  try {
    // One that is async rejects instead of throwing.
    Promise.resolve(callback()).catch(complain);
  } catch (error) {
    complain(error);
  }
}

/** What was thrown, in words. Anything can be, also what has none. */
export function errorText(thrown: unknown): string {
  try {
    return String(thrown);
  } catch {
    return "something that has no words";
  }
}

/** The `message` of a thrown error, or else its {@link errorText}. Never throws. */
export function errorMessage(thrown: unknown): string {
  try {
    return isError(thrown) ? String(thrown.message) : errorText(thrown);
  } catch {
    return errorText(thrown);
  }
}
