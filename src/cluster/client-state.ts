import { createEventLog, type EventLog } from "../events.ts";
import { newest, type ProtocolState } from "../wire/generation.ts";
import { type AddressResolver, createAddressResolver } from "./address-resolver.ts";
import type { TokenState } from "./credentials.ts";
import type { ClusterOptions } from "./options.ts";
import { createSeeds, type Seeds } from "./seeds.ts";
import { createTokenForm, type TokenForm } from "./token-form.ts";
import type { CreationState } from "./topic-creations.ts";

/**
 * The cached state of a client, which the requests of a Worker share. It must hold nothing asynchronous: a promise,
 * timer or connection of one request would never complete in another.
 */
export interface ClientState {
  readonly events: EventLog;
  readonly seeds: Seeds;
  readonly addressing: AddressResolver;
  readonly tokenState: TokenState;
  readonly tokenForm: TokenForm;
  readonly creationState: CreationState;
  readonly protocolState: ProtocolState;
}

export function createClientState(options: ClusterOptions): ClientState {
  const { onEvent, seeds, apiKey } = options;
  return {
    events: createEventLog(onEvent),
    seeds: createSeeds(seeds),
    addressing: createAddressResolver(options),
    tokenState: { kept: undefined, used: [] },
    // Brokers that issue tokens for API keys expect them without `Bearer`.
    tokenForm: createTokenForm({ alone: apiKey !== undefined }),
    creationState: new Map(),
    protocolState: { generation: newest },
  };
}
