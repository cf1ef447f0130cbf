import { create, toBinary } from "@bufbuild/protobuf";
import { MessageResponseSchema } from "../../../../gen/danube/danube_api_pb.ts";
import { sendMessage } from "../../../../gen/danube/danube_api_wire.ts";
import type { BrokerTransport } from "../../../../src/transport/broker-transport.ts";
import type { CallFailure } from "../../../../src/transport/call-failure.ts";
import type { ConnectTransport } from "../../../../src/transport/connect/adapter.ts";
import { socketConnect } from "../../../../src/transport/socket/intercepted.ts";
import { socketTransport } from "../../../../src/transport/socket/transport.ts";
import { join } from "../../../support/http2-frames.ts";
import { unaryBytes } from "../../../support/unary-bytes.ts";
import { type FakePeer, fakePeer } from "./fake-peer.ts";

export const response: Uint8Array = toBinary(MessageResponseSchema, create(MessageResponseSchema, { requestId: 7n }));
export const message: Uint8Array = join([0, 0, 0, 0, response.length], response);

export function start(): FakePeer & { transport: BrokerTransport } {
  const peer = fakePeer();
  const transport = socketTransport(peer.dial)("http://broker:1", {});
  return { ...peer, transport };
}

/** Like {@link start}, but with the Connect transport. */
export function startConnect(): FakePeer & { transport: ConnectTransport } {
  const peer = fakePeer();
  const transport = socketConnect(peer.dial)("http://broker:1", {});
  return { ...peer, transport };
}

export const request: Uint8Array = Uint8Array.of(0, 0, 0, 0, 2, 8, 1);

/** Makes a unary call on the native call path. */
export function short(
  transport: BrokerTransport,
  { header = new Headers(), timeoutMs = 60_000 }: { header?: Headers; timeoutMs?: number } = {},
): Promise<Uint8Array> {
  return unaryBytes(transport, { rpc: sendMessage, request, header, timeoutMs });
}

/** Makes a unary call and records the notifications of its listener. */
export function listened(transport: BrokerTransport): { events: unknown[]; cancel(): void } {
  const events: unknown[] = [];
  const listener = {
    onResponse: () => events.push("answered"),
    onFailure: (failure: CallFailure) => events.push(failure),
  };
  const call = transport.unary({ rpc: sendMessage, request, header: new Headers(), timeoutMs: 60_000 }, listener);
  return { events, cancel: () => call.cancel() };
}

/** Returns the parts of a call's outcome that are visible above the transport. */
export async function outcome(call: Promise<unknown>): Promise<unknown> {
  try {
    await call;
    return "answered";
  } catch (reason) {
    const { name, kind, status, message, metadata } = reason as CallFailure;
    return { name, kind, status, message: status === undefined ? "" : message, metadata: metadata && [...metadata] };
  }
}
