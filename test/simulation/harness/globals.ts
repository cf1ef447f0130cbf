import process from "node:process";
import { format } from "node:util";
import type { Random } from "../../support/random.ts";
import { epochMs } from "./clock.ts";
import { type EventLoop, Timer } from "./event-loop.ts";

/** The globals that a simulated process has its own version of. `seededRandom` replaces `Math.random`. */
export const globalNames = [
  "globalThis",
  "setTimeout",
  "setInterval",
  "setImmediate",
  "clearTimeout",
  "clearInterval",
  "performance",
  "Date",
  "seededRandom",
  "crypto",
  "console",
  "process",
  "WeakRef",
  "FinalizationRegistry",
] as const;

export type Globals = Record<(typeof globalNames)[number], unknown>;

const maxTimerMs = 2 ** 31 - 1;

/** Creates the globals of a process. `output` collects what the process prints. */
export function createGlobals(currentLoop: () => EventLoop, random: Random, output: string[]): Globals {
  const firstLoop = currentLoop();
  const { clock } = firstLoop;
  const startedAt = clock.now;
  // Node treats a delay that is out of range as 1 ms.
  const delayOf = (ms = 1) => (ms >= 1 && ms <= maxTimerMs ? Math.trunc(ms) : 1);
  const clear = (timer: Timer | undefined) => timer?.abandon();
  const print = (...values: unknown[]) => void output.push(format(...values));
  const globals: Globals = {
    globalThis: undefined,
    setTimeout: (callback: () => void, ms?: number) => new Timer(currentLoop(), callback, delayOf(ms)),
    setInterval: (callback: () => void, ms?: number) => new Timer(currentLoop(), callback, delayOf(ms), true),
    setImmediate: (callback: () => void) => new Timer(currentLoop(), callback, 0),
    clearTimeout: clear,
    clearInterval: clear,
    performance: { now: () => clock.now - startedAt },
    Date: dateClass(() => Math.floor(epochMs + clock.now + firstLoop.skewMs)),
    seededRandom: random.next,
    crypto: seededCrypto(random),
    console: { log: print, warn: print, error: print },
    process: { versions: process.versions, nextTick: process.nextTick },
    // Garbage collection is not deterministic, so nothing is ever collected.
    WeakRef: StrongRef,
    FinalizationRegistry: undefined,
  };
  globals.globalThis = Object.create(globalThis, Object.getOwnPropertyDescriptors(globals));
  return globals;
}

function dateClass(now: () => number): unknown {
  return new Proxy(Date, {
    construct: (target, args) => Reflect.construct(target, args.length > 0 ? args : [now()]),
    get: (target, key) => (key === "now" ? now : Reflect.get(target, key)),
  });
}

/** Omits `crypto.subtle`, whose work runs in real time on other threads. */
function seededCrypto(random: Random): object {
  const hex = (digits: number) => Array.from({ length: digits }, () => random.below(16).toString(16)).join("");
  return {
    randomUUID: () => `${hex(8)}-${hex(4)}-4${hex(3)}-8${hex(3)}-${hex(12)}`,
    getRandomValues<T extends ArrayBufferView>(view: T): T {
      const bytes = new Uint8Array(view.buffer, view.byteOffset, view.byteLength);
      bytes.set(bytes.map(() => random.below(256)));
      return view;
    },
  };
}

class StrongRef<T> {
  readonly #target: T;

  constructor(target: T) {
    this.#target = target;
  }

  deref(): T {
    return this.#target;
  }
}
