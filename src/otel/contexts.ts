import { canEnterContexts } from "../consumer/caller-context.ts";
import type { OpenTelemetryApi } from "./api.ts";

/** What the SDK for Node keeps its contexts in. */
interface ContextManager {
  _asyncLocalStorage?: { enterWith?(context: unknown): void };
}

/** Has the function that calls this go on in a context, and whatever it awaits. It needs the SDK's way to keep contexts on Node, Deno and Bun. */
export function enterContext<Context>({ context: contexts }: OpenTelemetryApi<Context>, context: Context): void {
  if (!canEnterContexts || contexts.active() === context) {
    return;
  }
  if (contexts.attach) {
    contexts.attach(context);
  } else {
    // What `attach` does, for `@opentelemetry/api` before 1.10, which is the last one for Node 20.
    const { _getContextManager } = contexts as { _getContextManager?(): ContextManager };
    _getContextManager?.call(contexts)._asyncLocalStorage?.enterWith?.(context);
  }
}
