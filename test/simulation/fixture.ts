import type { Admin } from "../../src/entries/admin.ts";
import type { Danube } from "../../src/entries/main.ts";
import type { BrokerFault, BrokerOptions } from "../../src/entries/testing.ts";
import { resolveFaults } from "../../src/testing/state/broker-faults.ts";
import { type Connection, createConnection } from "../support/grpc-consumers.ts";
import type { Application } from "./harness/process.ts";
import type { SimulatedCluster, Simulation } from "./harness/simulation.ts";

export { denied, failure, texts, warningsOf } from "../support/helpers.ts";

export interface Fixture {
  cluster: SimulatedCluster;
  /** The process that runs `danube` and `admin`. */
  app: Application;
  danube: Danube;
  admin: Admin;
}

/** Starts a cluster and one application. */
export async function setUp(sim: Simulation, options: BrokerOptions = {}): Promise<Fixture> {
  const cluster = await sim.startCluster(options);
  const app = sim.spawn();
  return { cluster, app, danube: app.connect(), admin: app.connectAdmin() };
}

/** Stops a cluster, and starts one without its data at the same addresses. */
export async function replaceWithEmpty(
  sim: Simulation,
  cluster: SimulatedCluster,
  options: BrokerOptions = {},
): Promise<SimulatedCluster> {
  await cluster.close();
  await sim.sleep(1_500);
  return sim.startCluster({ ...options, port: Number(new URL(cluster.urls[0] as string).port) });
}

/** The bugs that `faults: "0.23"` enables, for tests that leave some out. */
export const allBugs: readonly BrokerFault[] = [...resolveFaults("0.23")];

/** A timeout that expires before a stream renewal (25 s) or a redelivery (30 s) can hide a bug. */
export const shortWaitMs = 10_000;

/** The time after which a real cluster reassigns the topics of a failed broker. */
export const failoverMs = 30_000;

/** Returns the index of the broker that a topic or partition is assigned to. */
export function ownerOf(cluster: SimulatedCluster, topic: string): number {
  const state = cluster.topics().find((info) => info.topic === topic);
  // A standalone broker serves its topics without an assignment.
  const owner = state?.owner ?? state?.servedBy[0];
  if (owner === undefined) {
    throw new Error(`${topic} has no owner`);
  }
  return owner;
}

/** Starts a process that makes plain gRPC calls to a broker. */
export function connectGrpc(sim: Simulation, url: string | undefined): Connection {
  const app = sim.spawn();
  const transport = app.modules.createTransport(url as string);
  return createConnection(transport, { cut: () => app.link.reset(), sleep: (ms) => app.sleep(ms) });
}
