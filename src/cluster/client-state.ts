import { createEventLog, type EventLog } from "../events.ts";
import type { TokenState } from "./auth/credentials.ts";
import type { LastResponses } from "./connections/last-response.ts";
import type { CheckedBrokers } from "./connections/old-brokers.ts";
import { Refusals } from "./errors/refusals.ts";
import type { ClusterOptions } from "./options.ts";
import { type AddressResolver, createAddressResolver } from "./routing/address-resolver.ts";
import type { FailoverRecords } from "./routing/failovers.ts";
import { createSeeds, type Seeds } from "./routing/seed-selector.ts";
import { type CreationState, createCreationState } from "./topics/topic-creations.ts";

/**
 * The cached state of a client, shared by the requests of a Cloudflare Worker. It must hold only plain data, because a
 * promise, timer or connection created in one request cannot be used in another request.
 */
export interface ClientState {
  readonly events: EventLog;
  readonly lastResponses: LastResponses;
  readonly checkedBrokers: CheckedBrokers;
  readonly currentRegistries: Set<string>;
  readonly refusals: Refusals;
  readonly seeds: Seeds;
  readonly addressing: AddressResolver;
  readonly tokenState: TokenState;
  readonly creationState: CreationState;
  readonly failovers: FailoverRecords;
}

export function createClientState(options: ClusterOptions): ClientState {
  const { onEvent, seeds } = options;
  const lastResponses: LastResponses = new Map();
  return {
    events: createEventLog(onEvent),
    lastResponses,
    checkedBrokers: new Map(),
    currentRegistries: new Set(),
    refusals: new Refusals(),
    seeds: createSeeds(seeds, lastResponses),
    addressing: createAddressResolver(options),
    tokenState: { cached: undefined, recent: [] },
    creationState: createCreationState(),
    failovers: new Map(),
  };
}
