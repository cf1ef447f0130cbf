import type { BrokerClient } from "../cluster/connections/broker-client.ts";
import { type Target, targetKey } from "../cluster/connections/connection-pool.ts";
import type { EventLog } from "../events.ts";
import { singleFlight } from "../lib/single-flight.ts";
import { isStatusFailure } from "../transport/call-failure.ts";
import { type Generation, latestGeneration, type ProtocolState } from "../wire/generation.ts";
import type { Dialect } from "./dialect.ts";
import { createFixedProtocol } from "./fixed-protocol.ts";
import type { Protocol } from "./protocol.ts";
import { hasRegistry, isFromBroker } from "./registry-probe.ts";
import { reliableOptionsDialect } from "./v0-4.ts";
import { plainDispatchDialect } from "./v0-5.ts";
import { type RegistryDialectOptions, registryDialect } from "./v0-6.ts";
import { isVersionMismatch } from "./version-mismatch.ts";

export interface DetectingProtocolOptions {
  dialects: Readonly<Record<Generation, Dialect>>;
  brokers: BrokerClient;
  events: EventLog;
  /** Holds the assumed protocol version. Defaults to the newest version. */
  protocolState?: ProtocolState | undefined;
  attemptTimeoutMs: number;
}

/** Detects the brokers' protocol version, and detects it again when it changes. */
export function createDetectingProtocol(options: DetectingProtocolOptions): Protocol {
  const { dialects, protocolState = { generation: latestGeneration }, brokers, events, attemptTimeoutMs } = options;
  const shareProbe = singleFlight<string, boolean>();

  /**
   * Returns the protocol versions that a broker may use. Versions 0.4 and 0.5 can only be distinguished by trying both.
   */
  async function findCandidates(target: Target, signal: AbortSignal): Promise<readonly Generation[]> {
    const supportsRegistry = await shareProbe(
      targetKey(target),
      (sharedSignal) => hasRegistry(brokers, target, { timeoutMs: attemptTimeoutMs, signal: sharedSignal }),
      signal,
    );
    return supportsRegistry ? ["0.6"] : ["0.4", "0.5"];
  }

  function setGeneration(generation: Generation, target: Target): void {
    if (generation !== protocolState.generation) {
      protocolState.generation = generation;
      events.emit({ type: "protocol-found", protocol: generation, url: target.url });
    }
  }

  /** Runs `operation` with the assumed protocol version, then with the other candidates. */
  async function runWithDetection<T>(
    target: Target,
    operation: (dialect: Dialect) => Promise<T>,
    signal: AbortSignal,
    identifiesVersion: boolean,
  ): Promise<T> {
    const tried: Generation[] = [];
    const failures: unknown[] = [];
    let candidates: readonly Generation[] | undefined;
    for (let generation: Generation | undefined = protocolState.generation; ;) {
      tried.push(generation);
      try {
        const result = await operation(dialects[generation]);
        if (identifiesVersion) {
          setGeneration(generation, target);
        }
        return result;
      } catch (reason) {
        if (!isVersionMismatch(reason)) {
          if (identifiesVersion && isStatusFailure(reason) && isFromBroker(reason)) {
            // The request failed, but the broker understood it.
            setGeneration(generation, target);
          }
          throw reason;
        }
        failures.push(reason);
      }
      if (tried.includes(protocolState.generation)) {
        candidates ??= await findCandidates(target, signal);
        generation = candidates.find((candidate) => !tried.includes(candidate));
      } else {
        // A concurrent call has detected another version in the meantime.
        generation = protocolState.generation;
      }
      if (generation === undefined) {
        // Throw the error from the initially assumed version, which is the most relevant.
        throw failures[0];
      }
    }
  }

  return {
    withDialect: (target, operation, signal, { identifiesVersion = true } = {}) =>
      runWithDetection(target, operation, signal, identifiesVersion),
    generation: () => protocolState.generation,
  };
}

interface ProtocolOptions extends RegistryDialectOptions {
  /** The version set by the user, which disables detection. */
  fixedGeneration: Generation | undefined;
  /** Lets several clients share the detected version. */
  protocolState?: ProtocolState | undefined;
  attemptTimeoutMs: number;
}

/** Creates the protocol layer. Throws `TypeError` for an unsupported protocol version. */
export type CreateProtocol = (options: ProtocolOptions) => Protocol;

function createDialects(options: RegistryDialectOptions): Readonly<Record<Generation, Dialect>> {
  return {
    "0.4": reliableOptionsDialect(options),
    "0.5": plainDispatchDialect(options),
    "0.6": registryDialect(options),
  };
}

/** Creates a protocol layer that supports all protocol versions. */
export const createMultiVersionProtocol: CreateProtocol = (options) => {
  const { fixedGeneration } = options;
  const dialects = createDialects(options);
  return fixedGeneration === undefined
    ? createDetectingProtocol({ ...options, dialects })
    : createFixedProtocol(dialects[fixedGeneration], `"protocol" ${fixedGeneration}; omit it to detect the version`);
};
