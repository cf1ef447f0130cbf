import type { BrokerClient } from "../cluster/broker-client.ts";
import { type Target, targetKey } from "../cluster/connection-pool.ts";
import type { EventLog } from "../events.ts";
import { singleFlight } from "../lib/single-flight.ts";
import { isAnswer } from "../transport/call-failure.ts";
import type { Generation } from "../wire/generation.ts";
import { newest, type ProtocolState } from "../wire/generation.ts";
import type { Dialect } from "./dialect.ts";
import { hasRegistry, isTelling } from "./has-registry.ts";
import { isForeign } from "./other-generation.ts";
import type { Protocol } from "./protocol.ts";

export interface DetectingProtocolOptions {
  dialects: Readonly<Record<Generation, Dialect>>;
  brokers: BrokerClient;
  events: EventLog;
  /** Default: the newest. */
  protocolState?: ProtocolState | undefined;
  attemptTimeoutMs: number;
}

/** Finds out which generation the brokers are of, and again when that changes. */
export function createDetectingProtocol(options: DetectingProtocolOptions): Protocol {
  const { dialects, protocolState = { generation: newest }, brokers, events, attemptTimeoutMs } = options;
  const inquiries = singleFlight<string, boolean>();

  /** What a broker can be. 0.4 and 0.5 are only told apart by trying. */
  async function possible(target: Target, signal: AbortSignal): Promise<readonly Generation[]> {
    const current = await inquiries(
      targetKey(target),
      (abandoned) => hasRegistry(brokers, target, { timeoutMs: attemptTimeoutMs, signal: abandoned }),
      signal,
    );
    return current ? ["0.6"] : ["0.4", "0.5"];
  }

  function believe(generation: Generation, target: Target): void {
    if (generation !== protocolState.generation) {
      protocolState.generation = generation;
      events.emit({ type: "protocol-found", protocol: generation, url: target.url });
    }
  }

  /** In the dialect believed, and then in what the broker may understand instead. */
  async function findOut<T>(
    target: Target,
    work: (dialect: Dialect) => Promise<T>,
    signal: AbortSignal,
    proves: boolean,
  ): Promise<T> {
    const tried: Generation[] = [];
    const failures: unknown[] = [];
    let candidates: readonly Generation[] | undefined;
    for (let generation: Generation | undefined = protocolState.generation; ; ) {
      tried.push(generation);
      try {
        const result = await work(dialects[generation]);
        if (proves) {
          believe(generation, target);
        }
        return result;
      } catch (reason) {
        if (!isForeign(reason)) {
          if (proves && isAnswer(reason) && isTelling(reason)) {
            // Understood, though it could not be done.
            believe(generation, target);
          }
          throw reason;
        }
        failures.push(reason);
      }
      if (tried.includes(protocolState.generation)) {
        candidates ??= await possible(target, signal);
        generation = candidates.find((candidate) => !tried.includes(candidate));
      } else {
        // Another one has found it out in the meantime.
        generation = protocolState.generation;
      }
      if (generation === undefined) {
        // What was believed is the likeliest.
        throw failures[0];
      }
    }
  }

  return {
    speak: (target, work, signal, { proves = true } = {}) => findOut(target, work, signal, proves),
    generation: () => protocolState.generation,
  };
}
