import { Code, ConnectError, type ContextKey, createContextKey, type HandlerContext } from "@connectrpc/connect";
import { type Exchange, headerOf } from "../http2/exchange.ts";
import type { Rpc } from "../types.ts";
import { authenticate } from "./credentials.ts";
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
  tokens: readonly string[] | undefined;
  /** Number of times the broker has been killed. */
  killCount(): number;
}

export function createRpcInterceptor({ index, faults, tokens, killCount }: RpcInterceptorOptions): RpcInterceptor {
  return (rpc, call, handler) => {
    const exchange = "values" in call ? (call.values.get(exchangeKey) as Exchange) : call;
    const initialKillCount = killCount();
    return faults.intercept(rpc, index, exchange, () => {
      if (killCount() > initialKillCount) {
        // Abort calls that were in flight when the broker was killed. Otherwise, the killed broker could load a topic
        // that is being reassigned.
        throw new ConnectError("the broker was killed", Code.Aborted);
      }
      authenticate(tokens, headerOf(exchange, "authorization"));
      return handler();
    });
  };
}
