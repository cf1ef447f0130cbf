import { Code, ConnectError } from "@connectrpc/connect";
import { checkOptions } from "../lib/check.ts";
import { sleep } from "../lib/timers.ts";
import type { Exchange } from "./http2/exchange.ts";
import type { Fault, Rpc } from "./types.ts";

/** Pending injected faults and RPC call counters. */
export interface Faults {
  add(fault: Fault): () => void;
  /** Runs `work`, applying the first pending fault that matches the call. */
  around<T>(rpc: Rpc, broker: number, exchange: Pick<Exchange, "cut">, work: () => T | Promise<T>): Promise<T>;
  /** Counts a call that has no handler. */
  count(call: string, broker: number): void;
  calls(rpc: Rpc, broker?: number): number;
  /** Cancels pending delays. */
  end(): void;
}

export function createFaults(): Faults {
  const waiting = new Set<{ fault: Fault; left: number }>();
  const counts = new Map<string, number>();
  const ended = new AbortController();

  function take(rpc: Rpc, broker: number): Fault | undefined {
    for (const entry of waiting) {
      const { fault } = entry;
      if (fault.rpc === rpc && (fault.broker === undefined || fault.broker === broker)) {
        if (--entry.left === 0) {
          waiting.delete(entry);
        }
        return fault;
      }
    }
    return undefined;
  }

  function count(call: string, broker: number): void {
    const key = `${call} ${broker}`;
    counts.set(key, (counts.get(key) ?? 0) + 1);
  }

  return {
    count,
    add(fault) {
      checkOptions("the options of fault()", fault, ["rpc", "broker", "times", "delayMs", "code", "message", "drop"]);
      const entry = { fault, left: fault.times ?? 1 };
      waiting.add(entry);
      return () => waiting.delete(entry);
    },
    async around(rpc, broker, exchange, work) {
      count(rpc, broker);
      const fault = take(rpc, broker);
      if (fault?.delayMs !== undefined) {
        await sleep(fault.delayMs, ended.signal);
      }
      if (fault?.code !== undefined) {
        throw new ConnectError(fault.message ?? "injected fault", fault.code);
      }
      if (fault?.drop === "request") {
        return cutOff(exchange);
      }
      const result = await work();
      return fault?.drop === "response" ? cutOff(exchange) : result;
    },
    calls(rpc, broker) {
      let sum = 0;
      for (const [key, count] of counts) {
        const [name, index] = key.split(" ");
        sum += name === rpc && (broker === undefined || Number(index) === broker) ? count : 0;
      }
      return sum;
    },
    end: () => ended.abort(),
  };
}

/** Drops the connection. Throws, because no client is left to receive a response. */
function cutOff(exchange: Pick<Exchange, "cut">): never {
  exchange.cut();
  throw new ConnectError("injected connection loss", Code.Aborted);
}
