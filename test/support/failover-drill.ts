import type { Order, OrderPipeline } from "./order-pipeline.ts";

/** A real cluster in real time, or a simulated one in virtual time. */
export interface DrillOptions {
  /** The URL of every broker. */
  urls: readonly string[];
  disrupt(action: "kill" | "restart", broker: number): Promise<unknown>;
  /** Whether a pipeline that does not recover passes, provided that `health()` reports a reason. */
  mayStall?: boolean;
  now(): number;
  sleep(ms: number): Promise<unknown>;
  log(line: string): void;
}

/** This many earlier messages put the stored cursors far past the end of a new log. */
const earlierOrders = 3_200;
/** Brokers store a cursor every 10 s. */
const warmUpMs = 12_000;
const recoveryMs = 60_000;
/** Number of consecutive orders that must complete, which exercises every partition. */
const proofOrders = 100;
const customers = 40;
const orderEveryMs = 50;

/**
 * Runs the pipeline while one broker is killed, and then while another is restarted. Returns the number of disruptions
 * that passed, and the problems found.
 */
export async function runDrill(
  pipeline: OrderPipeline,
  { urls, disrupt, mayStall, now, sleep, log }: DrillOptions,
): Promise<{ passed: number; findings: string[] }> {
  const { completed, deadLettered } = pipeline;
  const isDone = ({ id }: Order) => completed.has(id) || deadLettered.has(id);
  const findings: string[] = [];
  let passed = 0;
  let lastId = 0;

  function nextOrder(): Order {
    const id = ++lastId;
    return { id, customer: `customer-${id % customers}`, isInvalid: id % 97 === 0 };
  }

  /** Verifies that, without failures, each customer's orders complete in order. */
  async function warmUp(): Promise<void> {
    const startedAt = now();
    const posted: Order[] = [];
    while (posted.length < earlierOrders || now() - startedAt < warmUpMs) {
      const batch = Array.from({ length: customers }, nextOrder);
      posted.push(...batch);
      await Promise.all(batch.map(pipeline.post));
      // Concurrent sends stall a consumer that lags by more than the broker's cache.
      for (const limit = now() + 30_000; posted.filter((order) => !isDone(order)).length > customers; await sleep(20)) {
        if (now() > limit) {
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
    while (now() - since < recoveryMs) {
      const order = nextOrder();
      posted.push(order);
      void pipeline.post(order);
      await sleep(orderEveryMs);
      const proof = posted.slice(-proofOrders - customers, -customers);
      if (proof.length === proofOrders && proof.every(isDone)) {
        return Math.round(now() - since);
      }
    }
    return undefined;
  }

  function busiestBroker(): number {
    const load = (i: number) => pipeline.topicsAt(urls[i]).length;
    return [...urls.keys()].sort((a, b) => load(b) - load(a))[0] as number;
  }

  await warmUp();
  for (const action of ["kill", "restart"] as const) {
    const i = busiestBroker();
    log(`${action} broker ${i}, with ${pipeline.topicsAt(urls[i]).join(", ")}`);
    const [tookMs] = await Promise.all([recoveredAfter(now()), disrupt(action, i)]);
    const reasons = pipeline.reasons();
    log(tookMs === undefined ? `not recovered: ${reasons.join("\n")}` : `recovered after ${tookMs} ms`);
    if (tookMs === undefined && !(mayStall && reasons.length > 0)) {
      findings.push(`new orders did not complete within ${recoveryMs} ms of a ${action}`);
    } else {
      passed++;
    }
    if (tookMs === undefined) {
      break;
    }
  }
  return { passed, findings };
}
