import { AsyncLocalStorage, AsyncResource } from "node:async_hooks";
import type { ConnectOptions, Danube, DanubeEvent } from "../../../src/entries/main.ts";
import type { Clock } from "./clock.ts";
import { EventLoop, Timer } from "./event-loop.ts";
import { createGlobals } from "./globals.ts";
import { Link } from "./link.ts";
import type { NetModule } from "./network.ts";
import type { Environment } from "./process.ts";
import type { ClientModules, Program } from "./programs.ts";

/** How long Cloudflare lets `waitUntil` extend a request. */
const maxExtensionMs = 30_000;
const requests = new AsyncLocalStorage<WorkerRequest>();

/** The timers and sockets of one request, which end with it. */
class WorkerRequest extends EventLoop {
  #pending = 0;
  #hasEnded = false;

  override dispatch(phase: "timers" | "io", callback: () => void): void {
    requests.run(this, () => super.dispatch(phase, callback));
  }

  waitUntil(work: Promise<unknown>): void {
    this.#pending++;
    void Promise.allSettled([work]).then(() => {
      this.#pending--;
      this.#killIfIdle();
    });
  }

  end(): void {
    this.#hasEnded = true;
    this.#killIfIdle();
    this.clock.after(maxExtensionMs, () => this.kill());
  }

  /** Like workerd, lets the microtasks run first, which may extend the request again. */
  #killIfIdle(): void {
    this.clock.after(0, () => this.#hasEnded && this.#pending === 0 && this.kill());
  }
}

/** An isolate of a Cloudflare Worker. Its requests share module state. */
export class Worker {
  readonly modules: ClientModules;
  readonly link: Link;
  readonly events: DanubeEvent[] = [];
  /** Set it to `false` to emulate an older workerd. */
  hasWaitUntil = true;
  readonly #clock: Clock;

  constructor(program: Program<ClientModules>, { clock, network, random }: Environment) {
    this.#clock = clock;
    this.link = new Link(clock);
    const moduleScope = new EventLoop(clock);
    const currentLoop = () => requests.getStore() ?? moduleScope;
    const net: NetModule = {
      ...network.moduleFor(moduleScope, this.link),
      connect: (target) => {
        const socket = network.moduleFor(currentLoop(), this.link).connect(target);
        socket.receive = AsyncResource.bind(socket.receive);
        return socket;
      },
    };
    this.modules = program(createGlobals(currentLoop, random, []), net);
  }

  connect(options: ConnectOptions): Danube {
    return this.modules.connectInWorker(
      { ...options, onEvent: (event) => void this.events.push(event) },
      () => requests.getStore(),
      (work) => this.hasWaitUntil && requests.getStore()?.waitUntil(work),
    );
  }

  /** Runs `handler` as a request. Resolves with `undefined` if the caller hangs up first. */
  request<T>(handler: () => Promise<T>, hangUpAfterMs?: number): Promise<T | undefined> {
    const request = new WorkerRequest(this.#clock);
    return new Promise<T | undefined>((resolve, reject) => {
      requests.run(request, handler).then(resolve, reject);
      if (hangUpAfterMs !== undefined) {
        this.#clock.after(hangUpAfterMs, () => resolve(undefined));
      }
    }).finally(() => request.end());
  }

  /** Like `AbortSignal.timeout` in the current request. */
  timeoutSignal(ms: number): AbortSignal {
    const controller = new AbortController();
    new Timer(requests.getStore() as WorkerRequest, () => controller.abort(), ms);
    return controller.signal;
  }
}
