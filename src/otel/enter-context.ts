// The body of a `for await` loop is not a callback, so `context.with` cannot make its span active. Before version 1.10,
// `@opentelemetry/api` has no other public way, and this file uses two private fields. Delete it, and call
// `context.attach`, when 1.10 is the oldest supported version.

import { canEnterContexts } from "../consumer/dispatch/caller-context.ts";
import type { OpenTelemetryApi } from "./api.ts";

/** The part of the Node SDK's context manager that stores the active context. */
interface ContextManager {
  _asyncLocalStorage?: { enterWith?(context: unknown): void };
}

/**
 * Makes `context` active for the rest of the calling async function. Requires the SDK's `AsyncLocalStorage` context
 * manager.
 */
export function enterContext<Context>({ context: contextApi }: OpenTelemetryApi<Context>, context: Context): void {
  if (!canEnterContexts || contextApi.active() === context) {
    return;
  }
  if (contextApi.attach) {
    contextApi.attach(context);
  } else {
    // Emulate `attach` for `@opentelemetry/api` 1.9 and earlier. Later versions do not support Node 20.
    const { _getContextManager } = contextApi as { _getContextManager?(): ContextManager };
    _getContextManager?.call(contextApi)._asyncLocalStorage?.enterWith?.(context);
  }
}
