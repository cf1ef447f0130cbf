import type { Runtime } from "../../../scripts/runtimes.ts";
import type { Transport } from "./application.ts";
import type { Fault } from "./stage-relay.ts";

export interface Row {
  transport: Transport;
  protocol: "gRPC" | "gRPC-Web";
  security: "TLS" | "plaintext";
}

/**
 * The connection that meets the fault: a client's first one, an open one, the next one after a load balancer has closed
 * it, or the next one after a failed call, for which the client creates a new transport.
 */
export type Phase = "first" | "open" | "reopened" | "replaced";

export type Cell<P extends Phase = Phase> = [P, Fault["direction"], Fault["stage"], Fault["action"]];

export function rowsOf(runtime: Runtime): Row[] {
  return (["TLS", "plaintext"] as const).flatMap((security): Row[] => {
    const hasDirectFetch = runtime === "deno" || (runtime === "bun" && security === "TLS");
    const direct: Transport[] = ["socket", "node", "custom", ...(hasDirectFetch ? (["fetch"] as const) : [])];
    return [
      ...direct.map((transport): Row => ({ transport, protocol: "gRPC", security })),
      { transport: "fetch", protocol: "gRPC-Web", security },
    ];
  });
}

const producerCuts: Cell[] = [
  ["first", "request", 0, "reset"],
  ["first", "response", 1, "truncate"],
  ["open", "request", 0, "truncate"],
  // A runtime may repeat a request by itself if a reused connection ends.
  ["open", "response", "stored", "reset"],
  ["open", "response", "stored", "close"],
  ["reopened", "response", 0, "close"],
  ["replaced", "response", "stored", "reset"],
];

export const producerCells: Record<Row["security"], Cell[]> = {
  plaintext: producerCuts,
  TLS: [
    // First, because it waits for a timeout.
    ["reopened", "response", 3, "stall"],
    ...producerCuts,
    ["reopened", "response", 2, "bad content"],
    // The server's handshake has six records. Damage to the next ones resembles a failed handshake, although the client
    // has already sent its request.
    ["reopened", "response", 6, "bad content"],
    ["replaced", "response", 7, "bad content"],
    ["replaced", "response", 7, "bad type"],
    ["replaced", "response", "stored", "bad length"],
    ["replaced", "response", "stored", "bad version"],
    ["open", "response", "stored", "bad type"],
    ["open", "response", "stored", "bad content"],
    // The server responds to these with an alert.
    ["open", "request", 1, "bad content"],
    ["replaced", "request", 4, "bad type"],
  ],
};

export const consumerCells: Record<Row["security"], Cell<"open" | "reopened">[]> = {
  plaintext: [
    ["open", "response", 0, "truncate"],
    ["reopened", "request", 1, "reset"],
  ],
  TLS: [
    ["open", "response", 1, "bad content"],
    ["reopened", "response", 7, "bad type"],
  ],
};
