import { extendVisibility, subscribe } from "../../gen/danube/danube_api_wire.ts";
import { type MessageType, messageType, uint32 } from "./message.ts";
import type { RpcMethod } from "./rpc.ts";

// Requests that deliberately differ from proto/, to detect what a broker supports.

const empty: MessageType<object> = messageType<object>({});

/** ExtendVisibility without a message, which changes nothing. See protocol/knows-extend-visibility.ts. */
export const extendNothing: RpcMethod<object, object> = { ...extendVisibility, input: empty, output: empty };

/**
 * Subscribe with only a number, in the field for key filters. Brokers with key-shared subscriptions cannot decode it;
 * older ones skip the field. See protocol/key-shared.ts.
 */
export const subscribeWithNumber: RpcMethod<{ keyFilters: number }, object> = {
  ...subscribe,
  input: messageType<{ keyFilters: number }>({ keyFilters: uint32(6) }),
  output: empty,
};
