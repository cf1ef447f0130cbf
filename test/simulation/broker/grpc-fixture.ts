// Tests of a broker's timing, with plain gRPC calls. Set DANUBE_TEST_URL to a standalone broker to run them against it
// in real time, which takes minutes. The tests of its metrics also need the admin API:
//
//   DANUBE_TEST_URL=http://127.0.0.1:6650 DANUBE_TEST_ADMIN_URL=http://127.0.0.1:50051 npm test -- simulation/broker
import { type Admin, connectAdmin } from "../../../src/entries/admin.ts";
import type { BrokerOptions } from "../../../src/entries/testing.ts";
import { subscriber } from "../../support/grpc-consumers.ts";
import { realBrokers } from "../../support/real-brokers.ts";
import * as real from "../../unit/testing/consumers/fixture.ts";
import { connectGrpc, fetchPage } from "../fixture.ts";
import { simulate } from "../harness/simulation.ts";

export interface GrpcFixture
  extends Pick<typeof real, "connection" | "newTopicName" | "publisher" | "sleep" | "subscriber"> {
  now(): number;
  connectAdmin(): Admin;
  fetchPage(url: string): Promise<string>;
}

/** Runs `script` against a simulated broker that emulates `faults`, or against the real broker if there is one. */
export function withBroker(
  faults: BrokerOptions["faults"],
  script: (fixture: GrpcFixture) => Promise<void>,
): Promise<void> {
  if (real.realUrl) {
    return script({
      ...real,
      now: () => performance.now(),
      connectAdmin: () => connectAdmin({ url: String(realBrokers?.adminUrl) }),
      fetchPage: async (url) => (await fetch(url)).text(),
    });
  }
  return simulate(async (sim) => {
    const generation = faults === "0.15.1" ? "0.15" : "0.23";
    const { urls } = await sim.startCluster({ generation, faults, redeliveryMs: 30_000, metrics: true });
    let topics = 0;
    const connection = () => connectGrpc(sim, urls[0]);
    const newTopicName = () => `/default/orders-${++topics}-`;
    await script({
      connection,
      newTopicName,
      publisher: (dispatch) =>
        real.publisher(dispatch, { over: connection(), topic: newTopicName(), wallClock: () => sim.wallClock() }),
      subscriber: (options) => subscriber({ ...options, over: options.over ?? connection() }),
      sleep: (ms) => sim.sleep(ms),
      now: () => sim.now(),
      connectAdmin: () => sim.spawn().connectAdmin(),
      fetchPage: (url) => fetchPage(sim, url),
    });
  });
}
