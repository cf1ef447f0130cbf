import { getEventListeners } from "node:events";
import process from "node:process";
import type { Transport } from "@connectrpc/connect";
import { expect } from "vitest";
import { trackPromise } from "../../support/outcomes.ts";
import { seeded } from "../../support/random.ts";
import { ownerOf } from "../fixture.ts";
import type { Application } from "../harness/process.ts";
import type { SimulatedCluster, Simulation } from "../harness/simulation.ts";
import { Sidecar } from "../sidecar.ts";
import { type Disruption, timeouts } from "./disruptions.ts";
import type { Context, Program } from "./program.ts";

/** Set `RUNS=10` to cover ten times as many injection points. */
const passes = Number(process.env["RUNS"] ?? 1);
/** Length of the longest promise chain that a callback triggers. */
const maxMicrotasks = 30;
/** Longer than any program takes. */
const longMs = 10_000;
/** Timeouts exclude the wait for a new topic: one second, a poll of its owner, and their lookups. */
const newTopicWaitMs = 1_250;

/** The point at which a disruption is injected: after some timer and I/O callbacks, and then some microtasks. */
interface Step {
  callbacks: number;
  microtasks: number;
}

interface Environment {
  sim: Simulation;
  cluster: SimulatedCluster;
  app: Application;
  sidecar: Sidecar | undefined;
}

/**
 * Runs `program` repeatedly, and injects `disruption` after every `stride`th callback in turn, until the program ends
 * before the injection. Returns the number of runs per pass.
 */
export async function disruptEveryStep(
  sim: Simulation,
  program: Program,
  disruption: Disruption,
  stride: number,
): Promise<number> {
  const cluster = await sim.startCluster({ brokers: 2, loadMs: 1, failoverMs: 5, ...program.cluster });
  const app = sim.spawn({ rttMs: 1 });
  const environment = { sim, cluster, app, sidecar: program.ignoresAborts ? new Sidecar(sim, app) : undefined };
  // Vary the steps between the tests.
  const random = seeded(100 * program.name.length + disruption.name.length);
  let runs = 0;
  for (let pass = 0; pass < passes; pass++) {
    for (let callbacks = random.below(stride), wasInjected = true; wasInjected; callbacks += stride) {
      // Favor small counts: few callbacks trigger long promise chains.
      const step = { callbacks, microtasks: random.below(1 + random.below(maxMicrotasks)) };
      const topic = `/default/run-${++runs}-orders`;
      wasInjected = await runOnce(environment, topic, program, disruption, step).catch((cause: Error) => {
        throw new Error(`after ${callbacks} callbacks and ${step.microtasks} microtasks: ${cause.message}`, { cause });
      });
    }
  }
  return runs / passes;
}

/** Runs a program and injects `disruption` at `step`, or as soon as possible after it. Returns whether it did. */
async function runOnce(
  environment: Environment,
  topic: string,
  program: Program,
  disruption: Disruption,
  step: Step,
): Promise<boolean> {
  const { sim, cluster, app, sidecar } = environment;
  if (program.existingTopic) {
    await cluster.createTopic(topic, program.existingTopic);
  }
  const { context, calls, customTransports, endFaults } = createContext(environment, topic, program);
  const { danube } = context;
  const pending = () => calls.filter(({ outcome }) => outcome === "pending");
  const withTimeout = (ms: number, promise: Promise<unknown>) => Promise.race([promise, sim.sleep(ms)]);

  const running = program.run(context);
  const injected = await injectAt(step, sidecar ? [app, sidecar.process] : [app], running, () =>
    disruption.inject(context),
  );
  if (injected) {
    const waiting = pending();
    const ended = Promise.all([context.track("the disruption", Promise.all(injected)), running]);
    const extensionMs = disruption.codes.includes("TIMEOUT") && !program.existingTopic ? newTopicWaitMs : 0;
    await withTimeout(
      disruption.withinMs + extensionMs + (disruption.closesClient ? 0 : (program.slackMs ?? 0)) + 1,
      ended,
    );
    expect(waiting.filter(({ outcome }) => outcome === "pending")).toEqual([]);
    await withTimeout(longMs, ended);
  }
  const allowed = ["resolved", ...(injected ? disruption.codes : [])];
  expect(calls.filter(({ outcome }) => !allowed.includes(outcome))).toEqual([]);
  expect(getEventListeners(context.controller.signal, "abort")).toEqual([]);

  if (!injected || !disruption.closesClient) {
    await endFaults();
    await expectToWork(context, program);
    await expectIdle(context, program);
    await danube.close();
  }

  await sim.sleep(program.cleanupMs ?? 0);
  expect(app.handles().open, "open timers and sockets").toBe(0);
  expect({ pending: pending(), customTransports }).toEqual({ pending: [], customTransports: new Set() });
  expect(danube.status()).toMatchObject({ state: "closed", producers: [], subscriptions: [], connections: [] });
  await expect(danube.ready()).rejects.toMatchObject({ code: "CLOSED" });
  await danube.close();
  await endFaults();
  return injected !== undefined;
}

function createContext({ sim, cluster, app, sidecar }: Environment, topic: string, program: Program) {
  const calls: { name: string; outcome: string }[] = [];
  const customTransports = new Set<object>();
  const faults: (() => unknown)[] = [];

  async function slowToken() {
    await sim.sleep(5);
    // Tokens are refreshed five seconds early, so this one is stale after one millisecond.
    return { token: "t", expiresAtMs: sim.wallClock() + 5_001 };
  }

  function ignoreAborts(url: string): Transport {
    const transport = { unary: sidecar?.unaryTo(url), close: () => customTransports.delete(transport) };
    customTransports.add(transport);
    return transport as unknown as Transport;
  }

  const context: Context = {
    sim,
    cluster,
    app,
    topic,
    controller: new AbortController(),
    danube: app.connect({
      ...timeouts,
      backoff: () => 2,
      ...program.client,
      ...(program.slowToken && { token: slowToken }),
      ...(sidecar && { transport: ignoreAborts }),
    }),
    track(name, promise) {
      const call = { name, outcome: "pending" };
      calls.push(call);
      return promise.then(
        (value) => {
          call.outcome = "resolved";
          return value;
        },
        (error) => {
          call.outcome = app.modules.isDanubeError(error) ? error.code : `not a DanubeError: ${String(error)}`;
          return undefined;
        },
      );
    },
    startOutage: () => faults.push((sidecar?.process ?? app).link.hang()),
    killOwner() {
      const owner = ownerOf(cluster, topic);
      const killed = cluster.kill(owner);
      faults.push(() => killed.then(() => cluster.restart(owner)));
    },
  };
  const endFaults = () => Promise.all(faults.splice(0).map((end) => end()));
  return { context, calls, customTransports, endFaults };
}

/** Calls `inject` from `step` on, until it succeeds. Resolves with `undefined` if the program ends first. */
function injectAt<T>(
  step: Step,
  processes: Application[],
  running: Promise<void>,
  inject: () => T | false,
): Promise<T | undefined> {
  const { promise, resolve, reject } = Promise.withResolvers<T | undefined>();
  const program = trackPromise(running);
  let callbacks = 0;
  let injected: T | false = false;

  async function onCallback(): Promise<void> {
    if (callbacks++ >= step.callbacks) {
      for (let i = 0; i < step.microtasks; i++) {
        await undefined;
      }
      injected ||= program.state === "pending" && inject();
      if (injected) {
        resolve(injected);
      }
    }
  }

  function listen(listener: (() => void) | undefined): void {
    for (const process of processes) {
      process.afterEachCallback(listener);
    }
  }

  running.then(() => resolve(undefined), reject);
  listen(() => void onCallback());
  void onCallback();
  return promise.finally(() => listen(undefined));
}

async function expectToWork(context: Context, program: Program): Promise<void> {
  await context.producer?.close({ timeoutMs: 0 });
  const producer = await context.danube.createProducer({ topic: "/default/afterwards" });
  await producer.send("afterwards");
  await producer.close();
  await program.verify?.(context);
}

async function expectIdle({ sim, app, danube }: Context, { cleanupMs = 0 }: Program): Promise<void> {
  await sim.sleep(cleanupMs);
  expect(danube.status()).toMatchObject({ producers: [], subscriptions: [] });
  expect(app.handles().referenced, "calls in flight").toBe(0);
  // The timers of a connection stop within 2 s. Each partition checks for a minute whether a Subscribe without a
  // response reached the broker. After that, the client has one timer for deadlines and one for idle resources.
  if (app.handles().timers > 2) {
    await sim.sleep(cleanupMs > 0 ? 61_000 : 2_000);
  }
  expect(app.handles().timers).toBeLessThanOrEqual(2);
}
