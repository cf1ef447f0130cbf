import { run } from "../scripts/run.ts";
import { ahead, type Feeder, step } from "./feed.ts";
import { freshTopic, payload } from "./loads.ts";
import type { Figures, Row } from "./row.ts";
import type { Server } from "./servers.ts";

/** Latency from `send` to the handler, in milliseconds. */
export interface Latency {
  medianMs: number;
  p99Ms: number;
}

/** A row that consumes a topic with the Rust client. `path` is the rust-consumer executable. */
export function rustConsumerRow(path: string, server: Server, name: string, feeder: Feeder, partitions: number): Row {
  const [url = ""] = server.brokers;
  const how = [String(partitions), feeder.address, String(step), String(ahead)];
  return {
    server: server.name,
    name,
    inFlight: 0,
    run: (seconds) => figuresOf<Figures>(path, ["rate", url, freshTopic(), ...how, String(seconds)]),
  };
}

export function rustLatency(path: string, { brokers: [url = ""] }: Server, seconds: number): Promise<Latency> {
  return figuresOf(path, ["latency", url, freshTopic(), String(seconds), String(payload.length)]);
}

async function figuresOf<F>(path: string, args: string[]): Promise<F> {
  const { code, output } = await run(path, args);
  if (code !== 0) {
    throw new Error(`the Rust client exited with code ${code}:\n${output}`);
  }
  return JSON.parse(output) as F;
}
