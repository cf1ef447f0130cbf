import type { Danube, SubscribeOptions, Subscription } from "../../../src/entries/main.ts";
import type { Application, ClientOptions } from "../harness/process.ts";
import { type RunningExample, startExample } from "./example.ts";
import type { Service } from "./service.ts";

/** How a version of the consumer differs from the example. */
export interface Release {
  subscribe?(app: Application, service: Service): Partial<SubscribeOptions<unknown>>;
  /** Replaces methods of the subscription. */
  wrap?(orders: Subscription<unknown>): Partial<Subscription<unknown>>;
}

export const databaseDown: Error = new Error("the database is down");
const probeIntervalMs = 10_000;
const gracePeriodMs = 30_000;

/** One consumer under a supervisor that probes and restarts it like Kubernetes. */
export class Replica {
  app!: Application;
  /** If set, this replica has a token file of its own. */
  token: string | undefined;
  readonly #service: Service;
  readonly #release: Release;
  readonly #name: string;
  #example!: RunningExample;
  #hasSubscribed = false;
  #isRemoved = false;

  constructor(service: Service, release: Release) {
    this.#service = service;
    this.#release = release;
    this.#name = `replica-${service.processes.length}`;
    void this.#supervise();
  }

  isReady(): boolean {
    return this.#hasSubscribed && this.#example.probe("/ready");
  }

  signal(name: string): void {
    this.#example.signal(name);
  }

  /** Rejects if the process does not exit by itself. */
  async remove(): Promise<void> {
    this.#isRemoved = true;
    this.signal("SIGTERM");
    await this.#service.until(() => this.#hasExited(), gracePeriodMs);
  }

  #hasExited(): boolean {
    return this.app.state === "killed";
  }

  async #supervise(): Promise<void> {
    const { sim } = this.#service;
    for (let backoffMs = 0; !this.#isRemoved; backoffMs = Math.min(40_000, 2 * backoffMs || 10_000)) {
      this.#start();
      for (let failures = 0; failures < 3 && !this.#hasExited();) {
        await sim.sleep(probeIntervalMs);
        failures = this.#example.probe("/live") ? 0 : failures + 1;
        if (!this.#isRemoved && !this.isReady()) {
          this.#service.unreadyAt.push(sim.now());
        }
      }
      this.app.kill();
      await sim.sleep(backoffMs);
    }
  }

  #start(): void {
    const service = this.#service;
    const { cluster, cell } = service;
    const app = service.sim.spawn({ rttMs: 2 });
    this.app = app;
    this.#hasSubscribed = false;
    service.processes.push(app);
    this.#example = startExample(app, {
      env: {
        DANUBE_URL: cluster.urls.join(),
        DANUBE_TOKEN_FILE: "token",
        CONSUMER_NAME: cell.type === "shared" ? this.#name : undefined,
      },
      database: {
        saveInvoice: (_, { total }, signal) => service.handle(total, app, signal),
        saveDeadLetter: (letter) => service.saveDeadLetter(letter),
        isDatabaseDown: (error) => error === databaseDown,
      },
      readTokenFile: () => this.token ?? service.token,
      connect: (options) => this.#connect(app, options),
    });
  }

  #connect(app: Application, options: ClientOptions): Danube {
    // The embedded broker's tokens never expire. An uncached token that turns invalid has the same effect.
    const token = async () => ({ token: await (options.token as () => Promise<string>)(), expiresAtMs: 0 });
    const danube = app.connect(this.#service.cell.event.changesToken ? { ...options, token } : options);
    const subscribe = async (original: SubscribeOptions<unknown>) => {
      const changes = { type: this.#service.cell.type, ...this.#release.subscribe?.(app, this.#service) };
      // A spread would keep the definition, whose entry the cell may contradict.
      const orders = await danube.subscribe({
        ...(Object.fromEntries(Object.entries(original)) as typeof original),
        ...changes,
      });
      this.#hasSubscribed = true;
      return { ...orders, ...this.#release.wrap?.(orders) };
    };
    return { ...danube, subscribe } as Danube;
  }
}
