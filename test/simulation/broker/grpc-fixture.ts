// Tests of a broker's timing, with plain gRPC calls. Set DANUBE_TEST_URL to a standalone broker to run them against it
// in real time, which takes minutes:
//
//   DANUBE_TEST_URL=http://127.0.0.1:6650 npm test -- simulation/broker
import type { BrokerOptions } from "../../../src/entries/testing.ts";
import { subscriber } from "../../support/grpc-consumers.ts";
import * as real from "../../unit/testing/consumers/fixture.ts";
import { connectGrpc } from "../fixture.ts";
import { simulate } from "../harness/simulation.ts";

export interface GrpcFixture
  extends Pick<typeof real, "connection" | "newTopicName" | "publisher" | "sleep" | "subscriber"> {
  now(): number;
  wallClock(): number;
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
      wallClock: Date.now,
    });
  }
  return simulate(async (sim) => {
    const { urls } = await sim.startCluster({ faults });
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
      wallClock: () => sim.wallClock(),
    });
  });
}
