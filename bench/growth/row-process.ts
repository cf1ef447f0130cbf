// Runs one workload of the growth benchmark, so that no other's garbage or compiled code affects it. Its argument is a
// `RowSpec` in JSON. It responds to each `Request` with a `Cost`, or with a number of bytes.

import { readFileSync } from "node:fs";
import process from "node:process";
import { withoutPartition } from "../../src/cluster/names/topic-name.ts";
import type { Danube } from "../../src/entries/main.ts";
import { heldBytes, heldBytesNow } from "../../test/support/held-bytes.ts";
import { entryOf } from "../checkout.ts";
import { type Context, type Workload, workloads } from "./workloads.ts";

export interface RowSpec {
  /** The checkout whose library it loads. */
  root: string;
  name: string;
  brokers: string[];
}

export interface Request {
  size: number;
  measure: "time" | "memory";
}

export interface Cost {
  elapsedMs: number;
  cpuMs: number;
  /** 0 without DANUBE_TEST_PID. */
  brokerCpuMs: number;
}

const { root, name, brokers }: RowSpec = JSON.parse(process.argv[2] as string);
const workload = workloads.find((candidate) => candidate.name === name) as Workload;
const load = (entry: string) => import(new URL(entry, entryOf(root, "deno")).href);
const library: Context["library"] = { ...(await load("main.ts")), ...(await load("admin.ts")) };
const admin = library.connectAdmin(brokers[0] as string);
const namespace = "default";
const clients: Danube[] = [];

function connect(): Danube {
  const danube = library.connect({ brokers, onEvent() {} });
  clients.push(danube);
  return danube;
}

const closeClients = () => Promise.all(clients.splice(0).map((danube) => danube.close()));

/** Linux counts the time of a process's threads in ticks of 10 ms. */
function readBrokerCpuMs(): number {
  const pid = process.env["DANUBE_TEST_PID"];
  const [user = 0, system = 0] = pid ? readFileSync(`/proc/${pid}/stat`, "utf8").split(" ").slice(13, 15) : [];
  return 10 * (Number(user) + Number(system));
}

async function measureTime(run: () => Promise<unknown>): Promise<Cost> {
  const [brokerCpuMs, cpu, startedAt] = [readBrokerCpuMs(), process.cpuUsage(), performance.now()];
  await run();
  await closeClients();
  const { user, system } = process.cpuUsage(cpu);
  return {
    elapsedMs: performance.now() - startedAt,
    cpuMs: (user + system) / 1_000,
    brokerCpuMs: readBrokerCpuMs() - brokerCpuMs,
  };
}

/** Returns the peak of the memory that `run` keeps alive. The samples get rarer, so that a long run can finish. */
async function measureMemory(run: () => Promise<unknown>): Promise<number> {
  const before = await heldBytes();
  let peak = before;
  let timer: NodeJS.Timeout | undefined;
  function sample(intervalMs: number): void {
    peak = Math.max(peak, heldBytesNow());
    timer = setTimeout(sample, intervalMs, 1.5 * intervalMs);
  }
  sample(5);
  await run();
  clearTimeout(timer);
  peak = Math.max(peak, heldBytesNow());
  await closeClients();
  return peak - before;
}

async function deleteTopics(prefix: string): Promise<void> {
  const names = (await admin.topics.list({ namespace })).map(({ topic }) => withoutPartition(topic));
  for (const topic of new Set(names.filter((name) => name.startsWith(prefix)))) {
    await admin.topics.delete(topic);
  }
}

process.on("message", async ({ size, measure }: Request) => {
  const context: Context = { library, admin, connect, topic: `/${namespace}/bench-${crypto.randomUUID()}` };
  const run = await workload.prepare(context, size);
  await closeClients();
  const result = await (measure === "time" ? measureTime : measureMemory)(run);
  await deleteTopics(context.topic);
  process.send?.(result);
});
