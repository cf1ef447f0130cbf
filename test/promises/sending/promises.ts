import type { Interceptor } from "@connectrpc/connect";
import { expect } from "vitest";
import type { SendOutcome } from "../../../src/entries/main.ts";
import { denied } from "../../support/helpers.ts";
import type { Cell, Failure } from "./cell.ts";
import { createDraft, overwrite } from "./draft.ts";
import type { Clause } from "./exemptions.ts";
import { consumeJobs } from "./paths.ts";
import type { Options, Outage, World } from "./world.ts";

/** A promise of the manual, as a check that any path can run. */
export interface Guarantee {
  readonly title: string;
  check(cell: Cell): Promise<void>;
  /** A path that is exempt from one of these has no cell in this row. */
  readonly requires?: Clause[];
  readonly options?: Options;
  readonly paddingBytes?: number;
}

/** Long enough for the client to start probing an unresponsive broker. */
const shortTimeouts: Options = { sendTimeoutMs: 5_000, createTimeoutMs: 5_000 };
const logWriteFailure =
  "Unable to publish the message: WAL error: wal write failed: I/O error: No space left on device";
const closeTimeoutMs = 500;
/** One second to release a consumer, and two to delete a reply subscription. */
const closeOverrunMs = 3_000;

const repeatOnce: Interceptor = (next) => (request) => next(request).catch(() => next(request));
const inEachOutage = (row: (outage: Outage) => Guarantee) => (["killed", "suspended"] as const).map(row);

export const promises: Guarantee[] = [
  {
    title: "stores the values that were passed, once and without a warning",
    async check({ world, draft, call, isExempt, expectStored }) {
      const result = call();
      if (isExempt("synchronous capture")) {
        await world.sleep(0);
      }
      overwrite(draft);
      await result;
      const warnings = world.events.flatMap((event) => (event.type === "warning" ? [event.code] : []));
      expect(warnings).toEqual(isExempt("no warning") ? ["DEAD_LETTERED"] : []);
      await expectStored(1);
    },
  },
  ...inEachOutage((outage) => ({
    title: `times out if the broker is ${outage}`,
    options: shortTimeouts,
    async check(cell) {
      await cell.world.start(outage);
      const { timeoutMs } = cell.draft.options;
      const setupMs = cell.isFirstCall && cell.isExempt("timeout includes the setup") ? timeoutMs : 0;
      const failure = await within(cell.world, timeoutMs + setupMs, cell.failingCall());
      expectCode(cell, failure, "TIMEOUT");
      expectOutcome(cell, failure, outage === "killed" ? ["not-sent"] : ["not-sent", "unknown"]);
    },
  })),
  ...inEachOutage((outage) => ({
    title: `ends when its signal aborts, if the broker is ${outage}`,
    requires: ["signal"],
    async check(cell) {
      await cell.world.start(outage);
      const failure = cell.failingCall();
      await cell.world.sleep(200);
      cell.draft.abort();
      expectCode(cell, await within(cell.world, 0, failure), "CANCELED");
    },
  })),
  {
    title: "stores nothing if its signal has already aborted",
    requires: ["signal", "aborted signal"],
    async check(cell) {
      cell.draft.abort();
      const failure = await cell.failingCall();
      expectCode(cell, failure, "CANCELED");
      expectOutcome(cell, failure, ["not-sent"]);
      await cell.expectStored(0);
    },
  },
  {
    title: "reports the broker's rejection",
    async check(cell) {
      cell.fault(denied);
      const failure = await cell.failingCall();
      expect(failure.message).toMatch(/no binding grants|requires the permission/);
      expectCode(cell, failure, "PERMISSION_DENIED");
      expectOutcome(cell, failure, ["rejected"]);
      await cell.expectStored(0);
    },
  },
  ...[
    { first: "a lost response", fault: { drop: "response" } as const, by: "the client" },
    { first: "a lost response", fault: { drop: "response" } as const, by: "an interceptor" },
    { first: "a failed log write", fault: { code: 7, message: logWriteFailure }, by: "an interceptor" },
  ].map(
    ({ first, fault, by }): Guarantee => ({
      title: `has an unknown outcome after ${first}, although the retry by ${by} is rejected`,
      requires: ["outcome"],
      options: by === "an interceptor" ? { interceptors: [repeatOnce] } : {},
      async check(cell) {
        cell.fault(fault);
        cell.fault(denied);
        expectOutcome(cell, await cell.failingCall(), ["unknown"]);
      },
    }),
  ),
  {
    title: "is awaited by close(), or rejected if it is exempt",
    async check(cell) {
      const close = () => cell.world.sleep(0).then(() => cell.close());
      if (cell.isExempt("close() waits")) {
        cell.fault({ delayMs: 60_000 });
        const [failure] = await Promise.all([cell.failingCall(), close()]);
        expectCode(cell, failure, "CLOSED");
      } else {
        cell.fault({ delayMs: 500 });
        await Promise.all([cell.call(), close().then(() => cell.expectStored(1))]);
      }
    },
  },
  {
    title: "works while close() waits for a handler",
    async check({ world, danube, call, close, expectStored }) {
      const startJob = await consumeJobs(world, danube, { topic: "/default/slow-work" });
      const job = await startJob(createDraft(world, "slow"));
      const closed = close();
      await world.sleep(100);
      await call();
      expect(danube.status().state).toBe("closing");
      job.finish();
      await closed;
      expect(danube.status()).toMatchObject({ state: "closed", subscriptions: [], producers: [], connections: [] });
      await expectStored(1);
    },
  },
  ...inEachOutage((outage) => ({
    title: `fails within the timeout of close(), if the broker is ${outage}`,
    requires: ["close() has a timeout"],
    async check(cell) {
      await cell.world.start(outage);
      const failure = cell.failingCall();
      await cell.world.sleep(100);
      await within(cell.world, closeTimeoutMs + closeOverrunMs, cell.close(closeTimeoutMs));
      // A handler's call ends with the handler's signal.
      expectCode(cell, await within(cell.world, 0, failure), "CLOSED", "CANCELED");
    },
  })),
  {
    title: "lets the process exit after close(), if the broker is suspended",
    options: shortTimeouts,
    async check({ world, failingCall, close }) {
      await world.start("suspended");
      await Promise.all([failingCall(), world.sleep(100).then(() => close(closeTimeoutMs))]);
      await world.sleep(0);
      expect(world.referencedHandles?.()).toBe(0);
    },
  },
  {
    title: "lets the process exit without close(), after a timeout",
    requires: ["exit without close()"],
    options: shortTimeouts,
    async check({ world, failingCall }) {
      await world.start("suspended");
      await failingCall();
      // A call that the client has made for itself ends with `attemptTimeoutMs`.
      await world.sleep(10_000);
      expect(world.referencedHandles?.()).toBe(0);
    },
  },
  {
    title: "sends a large payload although small messages are always in flight",
    requires: ["large payload"],
    options: { sendTimeoutMs: 20_000 },
    paddingBytes: 100_000,
    async check({ world, danube, call, expectStored }) {
      const delayMs = 400;
      const topics = ["/default/clicks", "/default/views"];
      const producers = await Promise.all(topics.map((topic) => danube.createProducer({ topic, order: "none" })));
      world.broker.fault({ rpc: "SendMessage", delayMs, times: 1_000 });
      let isDone = false;
      const traffic = producers.map(async ({ send }, index) => {
        await world.sleep((index * delayMs) / 2);
        while (!isDone) {
          await send("small");
        }
      });
      await world.sleep(delayMs);
      await Promise.all([call().finally(() => (isDone = true)), ...traffic]);
      await expectStored(1);
    },
  },
  {
    title: "applies inherited options",
    requires: ["inherited options"],
    async check({ draft, call, expectStored }) {
      Object.assign(draft, { options: Object.create(draft.options) });
      await call();
      await expectStored(1);
    },
  },
];

async function within<T>({ now, toleranceMs }: World, limitMs: number, pending: Promise<T>): Promise<T> {
  const startedAt = now();
  const result = await pending;
  expect(now() - startedAt, "elapsed milliseconds").toBeLessThanOrEqual(limitMs + toleranceMs);
  return result;
}

function expectCode({ isExempt }: Cell, { code, message }: Failure, ...codes: Failure["code"][]): void {
  if (!isExempt("error code")) {
    expect(code, message).toBeOneOf(codes);
  }
}

/** An exempt path may omit the outcome, but must not report a false one. */
function expectOutcome({ isExempt }: Cell, { outcome, message }: Failure, outcomes: SendOutcome[]): void {
  const isOptional = isExempt("outcome") || isExempt("outcome of every failure");
  expect(outcome, message).toBeOneOf(isOptional ? [...outcomes, undefined] : outcomes);
}
