import { Code, ConnectError, type ContextKey, createContextKey, type HandlerContext } from "@connectrpc/connect";
import { type Exchange, headerOf } from "../http2/exchange.ts";
import { isPanic } from "../lib/panic.ts";
import type { Rpc } from "../types.ts";
import type { Authenticator } from "./credentials.ts";
import type { FaultInjector } from "./fault-injector.ts";

/** Wraps every RPC with authentication, fault injection and call counting. */
export type RpcInterceptor = <T>(
  rpc: Rpc,
  call: Exchange | HandlerContext,
  handler: () => T | Promise<T>,
) => Promise<T>;

/** Context key for the HTTP/2 exchange of an RPC that Connect handles. */
export const exchangeKey: ContextKey<Exchange | undefined> = createContextKey<Exchange | undefined>(undefined);

export interface RpcInterceptorOptions {
  /** Index of the broker. */
  index: number;
  faults: FaultInjector;
  authenticator: Authenticator;
  /** Number of times the broker has been killed. */
  killCount(): number;
}

export function createRpcInterceptor({
  index,
  faults,
  authenticator,
  killCount,
}: RpcInterceptorOptions): RpcInterceptor {
  return (rpc, call, handler) => {
    const exchange = "values" in call ? (call.values.get(exchangeKey) as Exchange) : call;
    const initialKillCount = killCount();
    return faults.intercept(rpc, index, exchange, () => {
      if (killCount() > initialKillCount) {
        // Abort calls that were in flight when the broker was killed. Otherwise, the killed broker could load a topic
        // that is being reassigned.
        throw new ConnectError("the broker was killed", Code.Aborted);
      }
      // Clients call Authenticate to obtain a token, so that RPC cannot require a token.
      if (rpc !== "Authenticate") {
        authenticator.check(headerOf(exchange, "authorization"));
      }
      return runHandler(exchange, handler);
    });
  };
}

/**
 * Runs an RPC handler. If the handler throws an emulated panic, the stream is reset and the connection stays open, as
 * on real brokers.
 */
async function runHandler<T>(exchange: Exchange, handler: () => T | Promise<T>): Promise<T> {
  try {
    return await handler();
  } catch (error) {
    if (!isPanic(error)) {
      throw error;
    }
    exchange.reset();
    // Never settles, because nothing more may be sent on the stream.
    return new Promise(() => {});
  }
}
