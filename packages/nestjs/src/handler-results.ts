import type { MessageHandler } from "@nestjs/microservices";
import { concatMap, forkJoin, isObservable, merge, type Observable, of, take } from "rxjs";

/** Nest added a private method with its own fix, and does not export its version. */
export async function needsUnwrapping(): Promise<boolean> {
  try {
    const { RpcProxy } = await import("@nestjs/microservices/context/rpc-proxy.js");
    return !("transformToObservable" in RpcProxy.prototype);
  } catch {
    // The file is private too. In doubt, prefer a needless subscription to acknowledging a failed event.
    return true;
  }
}

/**
 * Behind an interceptor, Nest 11 and early versions of 12 emit the `throwError(…)` of an async filter as a value, so a
 * failed event would be acknowledged. Only subscribing reveals the error. That also runs an observable that a handler
 * emits, such as an HTTP request, so call this function only if {@link needsUnwrapping}.
 */
export function unwrapFilterResults(result: Observable<unknown>, handler: MessageHandler): Observable<unknown> {
  return result.pipe(concatMap((value) => unwrap(value, handler)));
}

function unwrap(value: unknown, handler?: MessageHandler): Observable<unknown> {
  if (isObservable(value)) {
    // Only an immediate result counts, because a handler may emit an observable that never completes.
    return merge(value, of(value)).pipe(take(1));
  }
  if (handler?.next && isJoined(value)) {
    return forkJoin({ current: unwrap(value.current), next: unwrap(value.next, handler.next) });
  }
  return of(value);
}

/** Throws if one of a pattern's event handlers is a generator function, whose body Nest never runs. */
export function rejectGenerators(value: unknown, handler?: MessageHandler): void {
  if (/Generator]$/.test(Object.prototype.toString.call(value))) {
    throw new TypeError(
      "the event handler returned a generator, which NestJS does not run; use an async method instead",
    );
  }
  if (handler?.next && isJoined(value)) {
    rejectGenerators(value.current);
    rejectGenerators(value.next, handler.next);
  }
}

/** Whether a value has the form in which Nest joins the results of a pattern's event handlers. */
function isJoined(value: unknown): value is { current: unknown; next: unknown } {
  return typeof value === "object" && value !== null && "current" in value && "next" in value;
}
