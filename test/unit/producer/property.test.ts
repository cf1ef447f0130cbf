import process from "node:process";
import { afterEach, describe, expect, test, vi } from "vitest";
import type { Order } from "../../../src/entries/main.ts";
import { sendTrial, type Trial, type TrialOptions } from "./chaos/send-trial.ts";
import type { Sent } from "./chaos/trial-messages.ts";

// Checks the delivery invariants after random sends under random faults. Set `SEEDS=1000` for a longer run.
// A failure reports its seed and the full operation log.

const seeds = Number(process.env["SEEDS"] ?? 20);
const operations = 200;

afterEach(() => void vi.useRealTimers());

describe.each<Order>(["partition", "key", "none"])("order %s", (order) => {
  test.each([undefined, 3])(
    "preserves the delivery guarantees under random faults (partitions: %s)",
    { timeout: 60_000 + seeds * 1_000 },
    async (partitions) => {
      for (let seed = 1; seed <= seeds; seed++) {
        const resend = seed % 3 === 0 ? "never" : "always";
        const options: TrialOptions = { seed, order, partitions, resend, operations, log: [] };
        try {
          check(await sendTrial(options), options);
        } catch (error) {
          throw new Error(`seed ${seed}: ${(error as Error).message}\n${options.log.join("\n")}`, { cause: error });
        }
      }
    },
  );
});

function check(trial: Trial, options: TrialOptions): void {
  const { complaints, left, peaks, maxInFlight } = trial;
  expect(complaints.join("; "), "invariant violations").toBe("");
  expect(left).toEqual({ calls: 0, timers: 0, transports: 0 });
  oneOutcomeEach(trial);
  outcomesAreTrue(trial);
  if (options.resend === "never") {
    const twice = trial.sent.filter(({ accepted }) => accepted.length > 1);
    expect(
      twice.map(({ n }) => n),
      "messages accepted more than once",
    ).toEqual([]);
  }
  expect(peaks.topic).toBeLessThanOrEqual(options.order === "partition" ? 1 : maxInFlight);
  expect(peaks.creating).toBeLessThanOrEqual(1);
  if (options.order === "key") {
    expect(peaks.key).toBeLessThanOrEqual(1);
  }
  if (options.order !== "none") {
    inOrder(trial.sent, ({ topic, key }) => (options.order === "key" ? `${topic} ${key}` : `${topic}`));
  }
}

/** Every send has settled, and the client has counted each one exactly once. */
function oneOutcomeEach({ sent, counted }: Trial): void {
  expect(sent.filter(({ state }) => state === "pending").map(({ n }) => n)).toEqual([]);
  const taken = sent.filter((one) => one.taken);
  expect(counted).toEqual({
    acknowledged: BigInt(taken.filter(({ state }) => state === "resolved").length),
    failed: BigInt(taken.filter(({ state }) => state === "rejected").length),
  });
  for (const { n, taken, error } of sent) {
    const codes = ["QUEUE_FULL", "MESSAGE_TOO_LARGE", "CLOSED", "CANCELED"];
    if (!taken && !(error?.outcome === "not-sent" && codes.includes(error.code))) {
      expect.fail(`#${n} was not queued, but ended with ${error?.code} ${error?.outcome}`);
    }
  }
}

/** The outcome of each send matches what the brokers accepted. */
function outcomesAreTrue({ sent }: Trial): void {
  for (const { n, state, id, error, accepted, settledAt, topic } of sent) {
    if (state === "resolved") {
      expect(accepted[0], `#${n} must be accepted before it is acknowledged`).toBeLessThan(settledAt);
      expect(topic, `the destination of #${n}`).toBe(
        id?.partition === undefined ? id?.topic : `${id.topic}-part-${id.partition}`,
      );
    } else {
      expect(error?.outcome, `the outcome of #${n}`).toMatch(/^(not-sent|unknown|rejected)$/);
      expect(error?.outcome === "unknown" ? 0 : accepted.length, `deliveries of ${error?.outcome} #${n}`).toBe(0);
    }
  }
}

/**
 * Within each ordering group, messages are first accepted in send order. Messages that failed before they were
 * accepted are excluded, because they may arrive late.
 */
function inOrder(sent: readonly Sent[], strandOf: (message: Sent) => string): void {
  const arrived = sent
    .filter(({ state, accepted, settledAt }) => {
      const [first] = accepted;
      return first !== undefined && (state === "resolved" || first < settledAt);
    })
    .sort((a, b) => (a.accepted[0] as number) - (b.accepted[0] as number));
  const newest = new Map<string, number>();
  for (const message of arrived) {
    const strand = strandOf(message);
    const before = newest.get(strand) ?? -1;
    if (message.n < before) {
      expect.fail(`#${message.n} was accepted after #${before}`);
    }
    newest.set(strand, message.n);
  }
}
