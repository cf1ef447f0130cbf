import { connect } from "../src/entries/main.ts";
import { drainBacklog } from "./backlog.ts";
import { runAndParse } from "./cargo.ts";
import type { Consumption } from "./consumer-rows.ts";
import type { Measurement, Row } from "./row.ts";
import type { Server } from "./servers.ts";
import { payload, uniqueTopic } from "./workloads.ts";

/** Latency from `send` to the handler, in milliseconds. */
export interface Latency {
  medianMs: number;
  p99Ms: number;
}

/** A row that drains a backlog with the Rust client. `path` is the rust-consumer executable. */
export function rustConsumerRow(
  path: string,
  server: Server,
  { name, partitions, link }: Consumption,
  maxSeconds: number,
): Row {
  const [url = ""] = link ? server.brokers.map(link.urlOf) : server.brokers;
  return {
    server: server.name,
    name: `rust client, ${name}`,
    inFlight: 0,
    run: drainBacklog(server, { connect, partitions, maxSeconds }, (topic, seconds) =>
      runAndParse<Measurement>(path, ["rate", url, topic, String(seconds)]),
    ),
  };
}

export function measureRustLatency(path: string, { brokers: [url = ""] }: Server, seconds: number): Promise<Latency> {
  return runAndParse(path, ["latency", url, uniqueTopic(), String(seconds), String(payload.length)]);
}
