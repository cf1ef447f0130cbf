// If an exception filter returns nothing, Nest passes the exception to its default filter, so the message fails. For an
// `async` filter, it passes on the promise instead. A transport then sees the `undefined` of a successful handler, and
// no public hook reveals the exception. Delete this file when Nest awaits its filters.

import { BaseRpcExceptionFilter } from "@nestjs/microservices";
import { DanubeContext } from "./context.ts";

type ArgumentsHost = Parameters<BaseRpcExceptionFilter["catch"]>[1];

/** Nest's private class that runs the filters of a handler. */
interface ExceptionsHandler {
  handle(exception: unknown, host: ArgumentsHost, ...rest: unknown[]): unknown;
}

let installed: Promise<void> | undefined;

/** Makes an `async` filter that returns nothing act like a synchronous one, for the messages of this transport only. */
export function awaitAsyncFilters(): Promise<void> {
  installed ??= import("@nestjs/microservices/exceptions/rpc-exceptions-handler.js").then(({ RpcExceptionsHandler }) =>
    wrapHandle(RpcExceptionsHandler.prototype),
  );
  return installed;
}

function wrapHandle(prototype: ExceptionsHandler): void {
  const { handle } = prototype;
  prototype.handle = function (exception, host, ...rest) {
    const result = handle.call(this, exception, host, ...rest);
    // Jest runs filters in another realm, where `instanceof Promise` is false.
    const isAsync = typeof (result as Partial<Promise<unknown>> | undefined)?.then === "function";
    if (!isAsync || !host.getArgs().some((argument) => argument instanceof DanubeContext)) {
      return result;
    }
    const applyDefaultFilter = () => new BaseRpcExceptionFilter().catch(exception, host);
    return Promise.resolve(result).then((value) => (value === undefined ? applyDefaultFilter() : value));
  };
}
