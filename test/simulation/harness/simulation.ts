import process from "node:process";
import type { BrokerOptions, EmbeddedBroker } from "../../../src/entries/testing.ts";
import type { BugStall, MessageLoss } from "../../../src/testing/state/fault-effects.ts";
import { type Random, seeded } from "../../support/random.ts";
import { Clock, epochMs } from "./clock.ts";
import type { LinkShape } from "./link.ts";
import { Network } from "./network.ts";
import { type Addresses, Application, type Environment, Process } from "./process.ts";
import { currentPrograms, type Programs } from "./programs.ts";
import { TokenService } from "./token-service.ts";
import { Worker } from "./worker.ts";

export interface SimulationOptions {
  /** Default: 1. */
  seed?: number;
  /** The virtual time after which the simulation fails. Default: two hours. */
  limitMs?: number;
  /** Default: the current sources. */
  programs?: Programs;
}

interface ConsumedMessage {
  readonly subscription: string;
  readonly payload: Uint8Array;
  readonly at: number;
}

/** Embedded brokers, and what their emulated bugs have done. */
export interface SimulatedCluster extends EmbeddedBroker {
  /** Each loss so far, and the virtual time at which it occurred. */
  readonly losses: readonly (MessageLoss & { readonly at: number })[];
  /** Each time that a subscription was done with a message: see `ClusterObserver.onConsumed`. */
  readonly consumed: readonly ConsumedMessage[];
  /** See `ClusterObserver.onOverflow`. */
  readonly overflowed: readonly ConsumedMessage[];
  stalls(): BugStall[];
  /** Sets how long a moving topic rejects messages before its broker unloads it. */
  setDrainMs(ms: number): void;
}

const pollMs = 10;

/** Processes on an in-memory network, with one virtual clock and seeded randomness. */
export class Simulation {
  readonly #clock: Clock;
  readonly #network: Network;
  readonly #programs: Programs;
  readonly #seeds: Random;
  #addresses: Addresses | undefined;

  constructor(clock: Clock, programs: Programs, seed: number) {
    this.#clock = clock;
    this.#network = new Network(clock);
    this.#programs = programs;
    this.#seeds = seeded(seed);
  }

  /** Milliseconds since the start. Use it instead of `performance.now()`. */
  now(): number {
    return this.#clock.now;
  }

  /** The time that the processes get from `Date.now()`. */
  wallClock(): number {
    return Math.floor(epochMs + this.#clock.now);
  }

  /** A checksum of all network traffic so far, including its timing. */
  trace(): number {
    return this.#network.trace;
  }

  /** Starts embedded brokers in a process of their own. */
  async startCluster(options: BrokerOptions = {}): Promise<SimulatedCluster> {
    const { startObservedBroker } = new Process(this.#programs.broker, this.#environment()).modules;
    const losses: (MessageLoss & { at: number })[] = [];
    const consumed: ConsumedMessage[] = [];
    const overflowed: ConsumedMessage[] = [];
    const { broker, stalls, setDrainMs } = await startObservedBroker(options, {
      onOverflow: (subscription, { message: { payload } }) =>
        overflowed.push({ subscription, payload, at: this.now() }),
      onLoss: (loss) => losses.push({ ...loss, at: this.now() }),
      onConsumed: (_, subscription, { message: { payload } }) =>
        consumed.push({ subscription, payload, at: this.now() }),
    });
    this.#addresses = broker;
    return { ...broker, losses, consumed, overflowed, stalls, setDrainMs };
  }

  /** Starts an application process. */
  spawn(link: LinkShape = {}): Application {
    const application = new Application(this.#programs.client, this.#environment(), () => {
      if (!this.#addresses) {
        throw new Error("start a cluster first, or pass its address");
      }
      return this.#addresses;
    });
    application.link.shape(link);
    return application;
  }

  /** Starts an isolate of a Cloudflare Worker. */
  startWorker(link: LinkShape = {}): Worker {
    const worker = new Worker(this.#programs.client, this.#environment());
    worker.link.shape(link);
    return worker;
  }

  startTokenService(lifetimeMs: number): TokenService {
    return new TokenService(this.#clock, lifetimeMs);
  }

  /** Waits outside of any process. Handlers use their process's `sleep` instead. */
  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.#clock.after(ms, resolve));
  }

  /** Waits until `condition` is truthy, and resolves with the time that it took. */
  async until(condition: () => unknown, timeoutMs = 60_000): Promise<number> {
    const startedAt = this.now();
    // Created once, because a stack trace costs more than most conditions.
    const failure = new Error(`still false after ${timeoutMs} ms: ${condition}`);
    await this.eventually(async () => {
      if (!(await condition())) {
        throw failure;
      }
    }, timeoutMs);
    return this.now() - startedAt;
  }

  /** Retries `assertion` until it does not throw. Use it instead of `expect.poll` and `vi.waitFor`. */
  async eventually<T>(assertion: () => T | Promise<T>, timeoutMs = 60_000): Promise<T> {
    for (const deadline = this.now() + timeoutMs; ; await this.sleep(pollMs)) {
      try {
        return await assertion();
      } catch (error) {
        if (this.now() >= deadline) {
          throw error;
        }
      }
    }
  }

  #environment(): Environment {
    return { clock: this.#clock, network: this.#network, random: seeded(this.#seeds.below(2 ** 32)) };
  }
}

/**
 * Runs `script` while the virtual clock jumps from event to event. The script must not wait for anything outside of the
 * simulation, such as a real timer or a file. Rejects if any process throws an uncaught error.
 */
export async function simulate<T>(
  script: (simulation: Simulation) => Promise<T>,
  { seed = 1, limitMs = 7_200_000, programs }: SimulationOptions = {},
): Promise<T> {
  const clock = new Clock();
  const simulation = new Simulation(clock, programs ?? (await currentPrograms()), seed);
  const { promise, resolve, reject } = Promise.withResolvers<T>();
  const stop = runClock(clock, reject);
  clock.at(0, () => script(simulation).finally(stop).then(resolve, reject));
  clock.at(limitMs, () => reject(new Error(`the script has not finished after ${limitMs} ms of virtual time`)));
  process.on("unhandledRejection", reject).on("uncaughtException", reject);
  try {
    return await promise;
  } finally {
    stop();
    // Node reports an unhandled rejection only after the current microtasks.
    await new Promise(setImmediate);
    process.off("unhandledRejection", reject).off("uncaughtException", reject);
  }
}

/**
 * Runs each event in a real `setImmediate` callback, so that microtasks drain between events. Node runs a whole batch
 * of such callbacks in one turn of its event loop. Returns a function that stops the clock.
 */
function runClock(clock: Clock, onError: (error: unknown) => void): () => void {
  const batchSize = 256;
  let isRunning = true;

  function step(): void {
    try {
      isRunning &&= clock.step();
    } catch (error) {
      onError(error);
    }
  }

  function scheduleBatch(): void {
    if (isRunning) {
      for (let i = 0; i < batchSize; i++) {
        setImmediate(step);
      }
      setImmediate(scheduleBatch);
    }
  }

  setImmediate(scheduleBatch);
  return () => {
    isRunning = false;
  };
}
