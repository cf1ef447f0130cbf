import { classOf } from "../../lib/cross-realm.ts";

/** The keys that mark an Effect in versions 3 and 4. */
const effectKeys = [Symbol.for("effect/Effect"), "~effect/Effect"];
const fiberKey = Symbol.for("effect/Fiber");

/**
 * Throws if a callback has returned an Observable, an Effect or a generator. These only describe work, so the message
 * would be acknowledged although nothing has run.
 */
export function checkResult(result: unknown, callback: string = "the handler"): void {
  if (typeof result !== "object" || result === null) {
    return;
  }
  if (/Generator$/.test(classOf(result))) {
    throw new TypeError(
      `${callback} returned a generator, which the client does not run; use an async function instead`,
    );
  }
  const { subscribe, forEach, connect } = result as Record<string, unknown>;
  // A connectable Observable, as from Nest's `emit`, and a Fiber are already running. A retry would repeat their work.
  if (typeof connect === "function" || fiberKey in result) {
    return;
  }
  const fail = (kind: string, wrapper: string) =>
    new TypeError(`${callback} returned an ${kind}, which the client does not run; return ${wrapper} instead`);
  // Stores and the clients of other brokers have `subscribe` too.
  if (typeof subscribe === "function" && typeof forEach === "function") {
    throw fail("Observable", "lastValueFrom(observable, { defaultValue: undefined })");
  }
  // Tagged values such as `Option`, `Either` and `Exit` count as Effects, but are results of finished work.
  if (effectKeys.some((key) => key in result) && !("_tag" in result)) {
    throw fail("Effect", "Effect.runPromise(effect)");
  }
}
