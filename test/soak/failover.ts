// Runs the order pipeline while one broker is killed, and then while another is restarted.
//
//   node test/soak/failover.ts                    on embedded brokers with the bugs of Danube 0.15.1
//   --without-admin    subscribes without `admin`; the pipeline must recover, or health() must report why not
//   --log              prints warnings and repairs
//
// On a real cluster, with DANUBE_TEST_URL (every broker) and DANUBE_TEST_ADMIN_URL:
//
//   --kill COMMAND     kills the broker whose index is $1
//   --restart COMMAND  restarts it
import { execFile } from "node:child_process";
import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs, promisify } from "node:util";
import { connectAdmin } from "../../src/entries/admin.ts";
import { startBroker } from "../../src/entries/testing.ts";
import { realBrokers } from "../real-brokers.ts";
import { type Order, startPipeline } from "./order-pipeline.ts";

const { values } = parseArgs({
  options: {
    "without-admin": { type: "boolean", default: false },
    log: { type: "boolean", default: false },
    kill: { type: "string" },
    restart: { type: "string" },
  },
});

/** This many earlier messages put the stored cursors far past the end of a new log. */
const earlierOrders = 3_200;
/** Brokers store a cursor every 10 s. */
const warmUpMs = 12_000;
const recoveryMs = 90_000;
/** Number of consecutive orders that must complete, which exercises every partition. */
const proofOrders = 100;
const customers = 40;
const orderEveryMs = 50;

const embedded = realBrokers ? undefined : await startBroker({ brokers: 3, faults: "0.15.1" });
const urls = embedded?.urls ?? realBrokers?.urls ?? [];
const admin = connectAdmin(embedded?.adminUrl ?? realBrokers?.adminUrl ?? urls[0] ?? "");
const startedAt = Date.now();
const log = (line: string) => console.log(`${((Date.now() - startedAt) / 1_000).toFixed(1).padStart(6)} s  ${line}`);
const owners = new Map<string, string>();
const findings: string[] = [];

const pipeline = await startPipeline({
  urls,
  admin: values["without-admin"] ? undefined : admin,
  name: startedAt.toString(36),
  onEvent(part, event) {
    if (event.type === "owner-found") {
      owners.set(event.topic, event.url);
    } else if (values.log && (event.type === "warning" || event.type === "subscription-repaired")) {
      log(`${part}: ${JSON.stringify(event)}`);
    }
  },
});
const { completed, deadLettered } = pipeline;
const isDone = ({ id }: Order) => completed.has(id) || deadLettered.has(id);
let lastId = 0;

function nextOrder(): Order {
  const id = ++lastId;
  return { id, customer: `customer-${id % customers}`, isInvalid: id % 97 === 0 };
}

/** Verifies that, without failures, each customer's orders complete in order. */
async function warmUp(): Promise<void> {
  const posted: Order[] = [];
  while (posted.length < earlierOrders || Date.now() - startedAt < warmUpMs) {
    const batch = Array.from({ length: customers }, nextOrder);
    posted.push(...batch);
    await Promise.all(batch.map(pipeline.post));
    // Brokers lose messages if a consumer lags by more than 256, and may hold the last ones until the next publish.
    for (
      const limit = Date.now() + 30_000;
      posted.filter((order) => !isDone(order)).length > customers;
      await sleep(20)
    ) {
      if (Date.now() > limit) {
        throw new Error(`the pipeline stalled during warm-up: ${pipeline.reasons().join("; ")}`);
      }
    }
  }
  const latest = new Map<string, number>();
  for (const { id, customer } of completed.values()) {
    if (id < (latest.get(customer) ?? 0)) {
      findings.push(`order ${id} of ${customer} completed out of order`);
    }
    latest.set(customer, id);
  }
  log(`${completed.size} orders completed, ${deadLettered.size} dead-lettered`);
}

/** Posts orders at a steady rate. Returns the time until enough complete in a row, or `undefined` on timeout. */
async function recoveredAfter(since: number): Promise<number | undefined> {
  const posted: Order[] = [];
  while (Date.now() - since < recoveryMs) {
    const order = nextOrder();
    posted.push(order);
    pipeline.post(order).catch(() => {});
    await sleep(orderEveryMs);
    const proof = posted.slice(-proofOrders - customers, -customers);
    if (proof.length === proofOrders && proof.every(isDone)) {
      return Date.now() - since;
    }
  }
  return undefined;
}

/** Returns the broker that owns the most pipeline topics, excluding the first one, which serves the admin API. */
function busiestBroker(): number {
  const load = (i: number) => pipeline.topics.filter((topic) => owners.get(topic) === urls[i]).length;
  return [...urls.keys()].slice(1).sort((a, b) => load(b) - load(a))[0] as number;
}

async function disrupt(how: "kill" | "restart", i: number): Promise<void> {
  const command = values[how];
  if (embedded) {
    await embedded[how](i);
  } else if (command) {
    await promisify(execFile)("sh", ["-c", command, how, String(i)]);
  } else {
    throw new Error(`--${how} is required for a real cluster`);
  }
}

let passed = 0;
try {
  await warmUp();
  for (const how of ["kill", "restart"] as const) {
    const i = busiestBroker();
    log(`${how} broker ${i}, with ${pipeline.topics.filter((topic) => owners.get(topic) === urls[i]).join(", ")}`);
    const [tookMs] = await Promise.all([recoveredAfter(Date.now()), disrupt(how, i)]);
    const reasons = pipeline.reasons();
    log(tookMs === undefined ? `not recovered: ${reasons.join("\n")}` : `recovered after ${tookMs} ms`);
    if (tookMs === undefined && !(values["without-admin"] && reasons.length > 0)) {
      findings.push(`new orders did not complete within ${recoveryMs} ms of a ${how}`);
    } else {
      passed++;
    }
    if (tookMs === undefined) {
      break;
    }
  }
} finally {
  await pipeline.close();
  await admin.close();
  await embedded?.close();
}
for (const finding of findings.slice(0, 50)) {
  console.log(`WRONG: ${finding}`);
}
console.log(`${passed} passed, ${findings.length} failed`);
process.exitCode = findings.length > 0 ? 1 : 0;
