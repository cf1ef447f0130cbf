import { AsyncResource } from "node:async_hooks";
import type { Clock } from "./clock.ts";

/** A timer or a socket. */
export interface Handle {
  /** Whether the handle keeps its process alive. */
  hasRef(): boolean;
  /** Releases the handle without notifying the process, as the operating system does when a process dies. */
  abandon(): void;
}

/** The timers and I/O callbacks of one process. */
export class EventLoop {
  readonly clock: Clock;
  readonly handles: Set<Handle> = new Set();
  state: "running" | "paused" | "killed" = "running";
  /** How far the wall clock of the process is ahead. */
  skewMs = 0;
  /** Called after each timer and I/O callback, before microtasks run. */
  afterCallback: (() => void) | undefined;
  #overdue = { timers: [] as (() => void)[], io: [] as (() => void)[] };

  constructor(clock: Clock) {
    this.clock = clock;
  }

  /** Runs `callback` now, or when the paused process resumes. */
  dispatch(phase: "timers" | "io", callback: () => void): void {
    if (this.state === "running") {
      callback();
      this.afterCallback?.();
    } else if (this.state === "paused") {
      this.#overdue[phase].push(callback);
    }
  }

  pause(): void {
    if (this.state === "running") {
      this.state = "paused";
    }
  }

  resume(): void {
    if (this.state !== "paused") {
      return;
    }
    this.state = "running";
    const overdue = this.#overdue;
    this.#overdue = { timers: [], io: [] };
    // Like a real event loop, run the overdue timers before reading what has arrived in the meantime.
    for (const phase of ["timers", "io"] as const) {
      for (const callback of overdue[phase]) {
        this.clock.after(0, () => this.dispatch(phase, callback));
      }
    }
  }

  kill(): void {
    this.state = "killed";
    for (const handle of [...this.handles]) {
      handle.abandon();
    }
    this.handles.clear();
  }
}

/** A timer with the methods of Node's `Timeout`. */
export class Timer implements Handle {
  readonly #loop: EventLoop;
  readonly #callback: () => void;
  readonly #delayMs: number;
  readonly #repeats: boolean;
  // Real timers preserve the `AsyncLocalStorage` context, which `close()` depends on.
  readonly #context = new AsyncResource("Timer");
  #hasRef = true;
  #cancel = () => {};

  constructor(loop: EventLoop, callback: () => void, delayMs: number, repeats = false) {
    this.#loop = loop;
    this.#callback = callback;
    this.#delayMs = delayMs;
    this.#repeats = repeats;
    this.#start();
  }

  ref(): this {
    this.#hasRef = true;
    return this;
  }

  unref(): this {
    this.#hasRef = false;
    return this;
  }

  hasRef(): boolean {
    return this.#hasRef;
  }

  abandon(): void {
    this.#cancel();
    this.#loop.handles.delete(this);
  }

  #start(): void {
    const loop = this.#loop;
    if (loop.state !== "killed") {
      loop.handles.add(this);
      this.#cancel = loop.clock.after(this.#delayMs, () => loop.dispatch("timers", () => this.#fire()));
    }
  }

  #fire(): void {
    // An overdue timer may have been cleared by one that ran before it.
    if (this.#loop.handles.delete(this)) {
      if (this.#repeats) {
        this.#start();
      }
      this.#context.runInAsyncScope(this.#callback);
    }
  }
}
