import { Code, ConnectError, type ContextKey, createContextKey, type HandlerContext } from "@connectrpc/connect";
import type { AcceptedCredentials } from "./credentials.ts";
import type { Faults } from "./fault-injector.ts";
import { type Exchange, headerOf } from "./http2/exchange.ts";
import { isPanic } from "./panic.ts";
import type { Rpc } from "./types.ts";

/** Wraps every RPC with authentication, fault injection and call counting. */
export type Around = <T>(rpc: Rpc, call: Exchange | HandlerContext, work: () => T | Promise<T>) => Promise<T>;

/** Context key for the HTTP/2 exchange of an RPC that Connect handles. */
export const exchangeKey: ContextKey<Exchange | undefined> = createContextKey<Exchange | undefined>(undefined);

export interface AroundOptions {
  /** Index of the broker. */
  index: number;
  faults: Faults;
  credentials: AcceptedCredentials;
  /** Number of times the broker has been killed. */
  deaths(): number;
}

export function createAround({ index, faults, credentials, deaths }: AroundOptions): Around {
  return (rpc, call, work) => {
    const exchange = "values" in call ? (call.values.get(exchangeKey) as Exchange) : call;
    const before = deaths();
    return faults.around(rpc, index, exchange, () => {
      if (deaths() > before) {
        // Abort calls that were in flight when the broker was killed. Otherwise, the killed broker could load a topic
        // that is being reassigned.
        throw new ConnectError("the broker was killed", Code.Aborted);
      }
      // Clients call Authenticate to obtain a token, so that RPC cannot require a token.
      if (rpc !== "Authenticate") {
        credentials.check(headerOf(exchange, "authorization"));
      }
      return answered(exchange, work);
    });
  };
}

/**
 * Runs an RPC handler. If the handler throws an emulated panic, the stream is reset and the connection stays open, as
 * on real brokers.
 */
async function answered<T>(exchange: Exchange, work: () => T | Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    if (!isPanic(error)) {
      throw error;
    }
    exchange.reset();
    // Never settles, because nothing more may be sent on the stream.
    return new Promise(() => {});
  }
}
