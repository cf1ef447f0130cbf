import { createGrpcTransport, Http2SessionManager } from "@connectrpc/connect-node";
import { connectAdmin } from "@danube-messaging/client/admin";
import { openReader } from "@danube-messaging/client/testing";
import type { Instruments } from "./fixture.ts";

/** On Node, Deno and Bun. */
export const nodeInstruments: Instruments = {
  openReader,
  connectAdmin,
  openTransport(baseUrl) {
    const sessionManager = new Http2SessionManager(baseUrl);
    return { transport: createGrpcTransport({ baseUrl, sessionManager }), close: () => sessionManager.abort() };
  },
};
