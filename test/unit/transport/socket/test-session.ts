import type { CallFailure } from "../../../../src/transport/call-failure.ts";
import { prepareFields } from "../../../../src/transport/http2/hpack/encoder.ts";
import { createPeerLimits } from "../../../../src/transport/socket/peer-limits.ts";
import { type SocketRequest, startRequest } from "../../../../src/transport/socket/request.ts";
import { createSocketSession, type SocketSession } from "../../../../src/transport/socket/session.ts";
import { HEADERS } from "../../../support/http2-frames.ts";
import { type FakeLine, type FakePeer, fakePeer, turn } from "./fake-peer.ts";

/** A call and its recorded events. */
interface SessionCall {
  events: string[];
  failure: CallFailure | undefined;
  running: SocketRequest;
}

export interface TestSession extends FakePeer {
  session: SocketSession;
  call(body?: Uint8Array | "pieces"): SessionCall;
}

const prepared = prepareFields([":method", "POST", ":path", "/a"]);

/** Creates a session whose calls record their events. */
export function start(): TestSession {
  const peer = fakePeer();
  const session = createSocketSession({
    url: "http://broker:1",
    options: undefined,
    dial: peer.dial,
    limits: createPeerLimits()("http://broker:1"),
  });
  function call(body: Uint8Array | "pieces" = Uint8Array.of(1)): SessionCall {
    const events: string[] = [];
    const testCall: SessionCall = { events, failure: undefined, running: undefined as never };
    testCall.running = startRequest(session, {
      head: { prepared, rest: [] },
      body: body === "pieces" ? undefined : body,
      onHeaders: (_, end) => void events.push(`headers${end ? " end" : ""}`),
      onData: (bytes, end) => void events.push(`data ${bytes.length}${end ? " end" : ""}`),
      onFailure(failure) {
        testCall.failure = failure;
        events.push(failure.kind);
      },
    });
    return testCall;
  }
  return { ...peer, session, call };
}

/** The events of a complete response. */
export const completeEvents: string[] = ["headers", "data 6", "headers end"];

/** Returns the stream IDs of the requests sent on a connection. */
export async function requests(line: FakeLine | undefined): Promise<number[]> {
  await turn();
  return (line?.frames() ?? []).filter(({ type }) => type === HEADERS).map(({ id }) => id);
}
