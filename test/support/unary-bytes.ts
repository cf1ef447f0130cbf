import type { BrokerTransport, UnaryRequest } from "../../src/transport/broker-transport.ts";
import { messageType } from "../../src/wire/message.ts";
import { type RpcMethod, rpcMethod } from "../../src/wire/rpc.ts";

/** A dummy RPC whose messages are never decoded. */
export const anyRpc: RpcMethod = rpcMethod("a.B", "C", messageType<unknown>({}), messageType<unknown>({}));

/** Makes a unary call and resolves to the response message, without its gRPC prefix. */
export function unaryBytes(transport: BrokerTransport, call: UnaryRequest): Promise<Uint8Array> {
  return new Promise((resolve, reject) => {
    transport.unary(call, { onResponse: (response) => resolve(response.subarray(5)), onFailure: reject });
  });
}
