import type { Admin, AdminOptions } from "../../../src/entries/admin.ts";
import type { Danube, DanubeEvent } from "../../../src/entries/main.ts";
import type { Random } from "../../support/random.ts";
import type { Clock } from "./clock.ts";
import { EventLoop, Timer } from "./event-loop.ts";
import { createGlobals } from "./globals.ts";
import { Link } from "./link.ts";
import type { Network } from "./network.ts";
import type { ClientModules, Program } from "./programs.ts";

export type ClientOptions = Partial<Exclude<Parameters<ClientModules["connect"]>[0], string | readonly string[]>>;

/** An event of a client, and the virtual time at which it occurred. */
export type TimedEvent = DanubeEvent & { readonly at: number };
export type Warning = Extract<TimedEvent, { type: "warning" }>;

export interface Environment {
  readonly clock: Clock;
  readonly network: Network;
  readonly random: Random;
}

/** A simulated operating system process, with its own module state, timers and network link. */
export class Process<Modules> {
  readonly modules: Modules;
  readonly link: Link;
  /** What the package has printed to the console. */
  readonly output: string[] = [];
  protected readonly loop: EventLoop;

  constructor(program: Program<Modules>, { clock, network, random }: Environment) {
    this.loop = new EventLoop(clock);
    this.link = new Link(clock);
    this.modules = program(
      createGlobals(() => this.loop, random, this.output),
      network.moduleFor(this.loop, this.link),
    );
  }

  get state(): EventLoop["state"] {
    return this.loop.state;
  }

  /** Waits like code that runs in this process: not while it is paused, and forever once it is killed. */
  sleep(ms: number, signal?: AbortSignal): Promise<void> {
    return new Promise((resolve, reject) => {
      signal?.throwIfAborted();
      const onAbort = () => {
        timer.abandon();
        reject(signal?.reason);
      };
      const onTimeout = () => {
        signal?.removeEventListener("abort", onAbort);
        resolve();
      };
      const timer = new Timer(this.loop, onTimeout, ms);
      signal?.addEventListener("abort", onAbort, { once: true });
    });
  }

  /** Like `AbortSignal.timeout`, which would wait in real time. */
  timeoutSignal(ms: number): AbortSignal {
    const controller = new AbortController();
    new Timer(this.loop, () => controller.abort(new DOMException("timed out", "TimeoutError")), ms).unref();
    return controller.signal;
  }

  /** Like `kill -9`. The promises of the process never settle, so do not await them. */
  kill(): void {
    this.loop.kill();
  }

  /** Like SIGSTOP, or a blocked event loop. */
  pause(): void {
    this.loop.pause();
  }

  resume(): void {
    this.loop.resume();
  }

  /** Sets the wall clock of this process ahead of the others. */
  skewClock(ms: number): void {
    this.loop.skewMs = ms;
  }

  /** Calls `listener` after each timer and I/O callback, before microtasks run. Replaces the previous listener. */
  afterEachCallback(listener: (() => void) | undefined): void {
    this.loop.afterCallback = listener;
  }

  /** Number of open timers and sockets. `referenced` counts those that keep the process alive. */
  handles(): { open: number; referenced: number; timers: number } {
    const open = [...this.loop.handles];
    return {
      open: open.length,
      referenced: open.filter((handle) => handle.hasRef()).length,
      timers: open.filter((handle) => handle instanceof Timer).length,
    };
  }
}

/** The addresses that clients use by default. */
export interface Addresses {
  readonly urls: string[];
  readonly adminUrl: string;
}

/** A process that runs an application. */
export class Application extends Process<ClientModules> {
  /** The events of all clients that {@link connect} created. */
  readonly events: TimedEvent[] = [];
  readonly #addresses: () => Addresses;

  constructor(program: Program<ClientModules>, environment: Environment, addresses: () => Addresses) {
    super(program, environment);
    this.#addresses = addresses;
  }

  /** Creates a client, by default for the cluster that was started last. */
  connect(options: ClientOptions = {}): Danube {
    return this.modules.connect({
      ...options,
      brokers: options.brokers ?? this.#addresses().urls,
      onEvent: (event) => {
        this.record(event);
        return options.onEvent?.(event);
      },
    });
  }

  /** The `onEvent` option for a client that {@link connect} does not create. */
  record(event: DanubeEvent): void {
    this.events.push({ ...event, at: this.loop.clock.now });
  }

  connectAdmin(options: Partial<AdminOptions> = {}): Admin {
    return this.modules.connectAdmin({ ...options, url: options.url ?? this.#addresses().adminUrl });
  }

  /** Returns the warnings so far, optionally only those with the given code. */
  warnings(code?: Warning["code"]): Warning[] {
    return this.events.filter((event): event is Warning => event.type === "warning" && (!code || event.code === code));
  }
}
