// Runs one row of the feature benchmark, so that no other row's garbage or compiled code affects it. Its argument is a
// `RowSpec` in JSON. Each line of input is a number of messages to handle. The response is the process's CPU time so far.

import process from "node:process";
import { createInterface } from "node:readline";
import { connect as connectNats } from "@nats-io/transport-node";
import * as api from "@opentelemetry/api";
import { createTracerProvider, startOpenTelemetry } from "../telemetry.ts";
import { createOrder } from "./orders.ts";
import { createPrograms, loadLibrary, natsRowName, type Program } from "./programs.ts";
import type { RowSpec } from "./remote-row.ts";
import {
  natsConsuming,
  natsSending,
  receiving,
  requesting,
  requestingByHand,
  sending,
  type Workload,
} from "./workloads.ts";

async function createWorkload({
  root,
  action,
  name,
  kilobytes,
  topic,
  client,
  natsServers,
}: RowSpec): Promise<Workload> {
  if (name === natsRowName) {
    const connection = await connectNats({ servers: natsServers as string });
    return action === "send"
      ? natsSending(connection, topic, createOrder(kilobytes))
      : natsConsuming(connection, topic);
  }
  const library = await loadLibrary(root);
  const program = createPrograms(library, kilobytes)[name];
  const danube = library.connect({ ...program?.client, ...client, onEvent() {} });
  if (action === "request") {
    return (name === "request" ? requesting : requestingByHand)(danube, new Uint8Array(1_000 * kilobytes));
  }
  return (action === "send" ? sending : receiving)(danube, program as Program, topic);
}

const spec: RowSpec = JSON.parse(process.argv[2] as string);
if (spec.name.startsWith("OpenTelemetry")) {
  startOpenTelemetry();
  api.trace.setGlobalTracerProvider(createTracerProvider(1));
}
const workload = await createWorkload(spec);
for await (const line of createInterface({ input: process.stdin })) {
  if (line !== "0") {
    await workload.run(Number(line));
  }
  const { user, system } = process.cpuUsage();
  console.log(user + system);
}
process.exit();
