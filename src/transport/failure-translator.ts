import type { ContextKey } from "@connectrpc/connect";
import type { CallFailure } from "./call-failure.ts";

/**
 * The context value with which a Connect transport translates the errors of a unary call. Interceptors run inside the
 * transport, so they see errors before their translation. Defined without Connect, which some bundles omit.
 */
export const failureTranslator: ContextKey<((reason: unknown) => CallFailure) | undefined> = {
  id: /* @__PURE__ */ Symbol(),
  defaultValue: undefined,
};
