// Publishes numbered messages while injecting random faults, and tracks each message from `send` until every
// subscription acknowledges it. Runs on any runtime:
//
//   node test/stress/soak/main.ts --seconds 1800
//   bun test/stress/soak/main.ts --seed 7 --transport socket
//   deno run -A test/stress/soak/main.ts
//
//   --seconds N        duration (default: 30); the current round always completes
//   --seed N           seed of the first round, incremented per round (default: random); a failed round prints its seed
//   --transport NAME   socket, node or fetch (default: the client's default); fetch requires embedded brokers
//   --tls              connect to the embedded brokers over TLS (not with fetch)
//   --log              print the log of every round, not only of failed ones
//
// By default, runs against three embedded brokers in this process. On real brokers, loss or reordering is excused only
// inside the window of a known bug (bug-windows.ts). To run against a real cluster on this machine:
//
//   DANUBE_TEST_URL=http://127.0.0.1:7761,…       all broker URLs
//   DANUBE_TEST_ADMIN_URL=http://127.0.0.1:7761   used to unload topics; the brokers must share their storage
//   --pids N,N,N       broker process IDs, in the order of DANUBE_TEST_URL; each is occasionally suspended

import process from "node:process";
import { parseArgs } from "node:util";
import { connect, type DanubeEvent } from "@danube-messaging/client";
import { sleep } from "../../../src/lib/timers.ts";
import { pem } from "../../support/pem.ts";
import { seeded } from "../../support/random.ts";
import { realBrokers } from "../../support/real-brokers.ts";
import { randomFaults } from "./faults.ts";
import { createEmbeddedFixture, type Fixture } from "./fixture.ts";
import { producerConfigs } from "./publisher.ts";
import { readModes } from "./read-modes.ts";
import { createRealFixture } from "./real-cluster.ts";
import { runRound } from "./round.ts";

const { values } = parseArgs({
  options: {
    seconds: { type: "string", default: "30" },
    seed: { type: "string", default: String(Math.floor(Math.random() * 1e9)) },
    transport: { type: "string" },
    pids: { type: "string" },
    tls: { type: "boolean", default: false },
    log: { type: "boolean", default: false },
  },
});

const findings: string[] = [];
for (const event of ["unhandledRejection", "uncaughtException"] as const) {
  process.on(event, (reason: unknown) => {
    findings.push(`${event}: ${reason instanceof Error ? reason.stack : String(reason)}`);
  });
}
for (const signal of ["SIGINT", "SIGTERM"] as const) {
  process.once(signal, () => process.exit(1));
}

// Over HTTP/1.1, each call in flight needs a connection, and a busy machine takes seconds to accept a burst of them. A
// call that times out renews the streams, which would cause duplicates in the fault-free phase.
const isHttp1 = values.transport === "fetch";
const configs = isHttp1
  ? producerConfigs.map((config) => ({ ...config, options: { ...config.options, maxInFlight: 4 } }))
  : producerConfigs;
const attemptTimeoutMs = isHttp1 ? 15_000 : realBrokers ? 5_000 : 1_000;

const pids = values.pids?.split(",").map(Number);
const fixture = await createFixture();
let listener = (_: DanubeEvent) => {};
const danube = connect({
  brokers: fixture.urls,
  mapBrokerUrl: fixture.mapBrokerUrl,
  attemptTimeoutMs,
  backoff: { maxMs: 500 },
  onEvent: (event) => listener(event),
  ...(values.transport && { transport: values.transport as "socket" | "node" | "fetch" }),
  ...(values.tls && { tls: { ca: pem("ca.pem") } }),
});
const end = Date.now() + Number(values.seconds) * 1_000;
const sums = {
  rounds: 0,
  sent: 0,
  acknowledged: 0,
  unknown: 0,
  notSent: 0,
  rejected: 0,
  duplicates: 0,
  resent: 0,
  lost: 0,
  undelivered: 0,
  // These count each message once per subscription.
  toHandle: 0,
  copies: 0,
  excused: 0,
  repeats: 0,
  failures: 0,
};
let totalAcknowledged = 0;
for (let seed = Number(values.seed); Date.now() < end && findings.length === 0; seed++) {
  const random = seeded(seed);
  const name = `soak-${realBrokers ? Date.now().toString(36) : seed}`;
  const listen = (to: typeof listener) => {
    listener = to;
  };
  const { reports, handled, acknowledged, log } = await runRound(
    { danube, fixture, random, name, producerConfigs: configs, readModes, settleMs: 100_000, listen },
    randomFaults(fixture, random, realBrokers ? 20_000 : 6_000),
  );
  sums.rounds++;
  totalAcknowledged += acknowledged;
  for (const [configName, report] of Object.entries(reports)) {
    const { sent, acknowledged, failed, duplicates, resent, lost, undelivered, violations } = report;
    sums.sent += sent;
    sums.acknowledged += acknowledged;
    sums.unknown += failed.unknown;
    sums.notSent += failed["not-sent"];
    sums.rejected += failed.rejected;
    sums.duplicates += duplicates;
    sums.resent += resent;
    sums.lost += lost.length - undelivered;
    sums.undelivered += undelivered;
    const missing = undelivered === lost.length ? [] : lost;
    for (const violation of [...missing.map((n) => `#${n} was acknowledged but not received`), ...violations]) {
      findings.push(`seed ${seed}, ${configName}: ${violation}`);
    }
  }
  for (const [subscription, { accepted, copies, excused, repeats, failures, violations }] of Object.entries(handled)) {
    sums.toHandle += accepted;
    sums.copies += copies;
    sums.repeats += repeats;
    sums.failures += failures;
    findings.push(...violations.map((violation) => `seed ${seed}, ${subscription}: ${violation}`));
    for (const [bug, count] of Object.entries(excused)) {
      sums.excused += count;
      console.log(`${subscription}: ${count} of ${accepted} messages were lost or reordered by ${bug}`);
    }
  }
  if (findings.length > 0 || values.log) {
    console.log(log.join("\n"));
  }
  console.log(JSON.stringify({ seed, ...sums }));
}
const { counters, producers } = danube.status();
await danube.close();
if (producers.length > 0 || counters.messagesAcknowledged !== totalAcknowledged) {
  findings.push(
    `expected ${totalAcknowledged} acknowledged messages and no producers in status(), found ${counters.messagesAcknowledged} and ${producers.length}`,
  );
}
// A throttled relay forwards its buffered data before it closes the connection.
for (const { url, connections } of fixture.relays) {
  for (let waits = 0; connections() > 0 && waits < 100; waits++) {
    await sleep(100);
  }
  if (connections() > 0) {
    findings.push(`${connections()} connections to ${url} are still open after close()`);
  }
}
await fixture.close();
for (const finding of findings.slice(0, 50)) {
  console.log(`WRONG: ${finding}`);
}
console.log(`${sums.rounds} passed, ${findings.length} failed`);
process.exitCode = findings.length > 0 ? 1 : 0;

function createFixture(): Promise<Fixture> {
  if (realBrokers) {
    return createRealFixture({ ...realBrokers, pids });
  }
  return createEmbeddedFixture({
    web: values.transport === "fetch",
    ...(values.tls && { tls: { cert: pem("server.pem"), key: pem("server.key") } }),
  });
}
