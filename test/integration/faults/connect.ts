import process from "node:process";
import { type ConnectOptions, type Danube, connect as make } from "@danube-messaging/client";

const transport = (["node", "socket"] as const).find((name) => name === process.env["DANUBE_TEST_TRANSPORT"]);

/** Calls `connect` with the transport selected by DANUBE_TEST_TRANSPORT. */
export function connect(options: ConnectOptions): Danube {
  return make(transport ? { transport, ...options } : options);
}
