import { Code, ConnectError } from "@connectrpc/connect";
import { checkOneOf, checkOptions } from "../../lib/check.ts";
import { sleep } from "../../lib/timers.ts";
import type { Exchange } from "../http2/exchange.ts";
import type { Fault, Rpc } from "../types.ts";
import { rpcNames } from "./rpc-names.ts";

/** Pending injected faults and RPC call counters. */
export interface FaultInjector {
  add(fault: Fault): () => void;
  /** Runs `handler`, applying the first pending fault that matches the call. */
  intercept<T>(
    rpc: Rpc,
    broker: number,
    exchange: Pick<Exchange, "dropConnection">,
    handler: () => T | Promise<T>,
  ): Promise<T>;
  calls(rpc: Rpc, broker?: number): number;
  /** Cancels pending delays. */
  end(): void;
}

export function createFaultInjector(): FaultInjector {
  const pending = new Set<{ fault: Fault; remaining: number }>();
  const counts = new Map<string, number>();
  const closeController = new AbortController();

  function takeFault(rpc: Rpc, broker: number): Fault | undefined {
    for (const entry of pending) {
      const { fault } = entry;
      if (fault.rpc === rpc && (fault.broker === undefined || fault.broker === broker)) {
        if (--entry.remaining === 0) {
          pending.delete(entry);
        }
        return fault;
      }
    }
    return undefined;
  }

  return {
    add(fault) {
      checkOptions("the options of fault()", fault, ["rpc", "broker", "times", "delayMs", "code", "message", "drop"]);
      checkOneOf("rpc", fault.rpc, rpcNames);
      const entry = { fault, remaining: fault.times ?? 1 };
      if (entry.remaining !== 0) {
        pending.add(entry);
      }
      return () => pending.delete(entry);
    },
    async intercept(rpc, broker, exchange, handler) {
      const key = `${rpc} ${broker}`;
      counts.set(key, (counts.get(key) ?? 0) + 1);
      const fault = takeFault(rpc, broker);
      if (fault?.delayMs !== undefined) {
        await sleep(fault.delayMs, closeController.signal);
      }
      if (fault?.code !== undefined) {
        throw new ConnectError(fault.message ?? "injected fault", fault.code);
      }
      if (fault?.drop === "request") {
        return dropConnection(exchange);
      }
      const result = await handler();
      return fault?.drop === "response" ? dropConnection(exchange) : result;
    },
    calls(rpc, broker) {
      let sum = 0;
      for (const [key, count] of counts) {
        const [name, index] = key.split(" ");
        sum += name === rpc && (broker === undefined || Number(index) === broker) ? count : 0;
      }
      return sum;
    },
    end: () => closeController.abort(),
  };
}

/** Drops the connection. Throws, because no client is left to receive a response. */
function dropConnection(exchange: Pick<Exchange, "dropConnection">): never {
  exchange.dropConnection();
  throw new ConnectError("injected connection loss", Code.Aborted);
}
