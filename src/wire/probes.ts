import { extendVisibility, subscribe } from "../../gen/danube/danube_api_wire.ts";
import { type MessageType, messageType, uint32 } from "./message.ts";
import type { RpcMethod } from "./rpc.ts";

// Requests that deliberately deviate from the definitions in proto/, used to detect which features a broker supports.

const empty: MessageType<object> = messageType<object>({});

/** An ExtendVisibility call with an empty request, which has no effect. See protocol/feature-probes.ts. */
export const extendVisibilityProbe: RpcMethod<object, object> = { ...extendVisibility, input: empty, output: empty };

/**
 * A Subscribe call whose request contains only a number in the key filters field. Brokers that support key-shared
 * subscriptions fail to decode this request, whereas older brokers ignore the field. See protocol/feature-probes.ts.
 */
export const keySharedProbe: RpcMethod<{ keyFilters: number }, object> = {
  ...subscribe,
  input: messageType<{ keyFilters: number }>({ keyFilters: uint32(6) }),
  output: empty,
};
