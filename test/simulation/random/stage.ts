import type { Admin } from "../../../src/entries/admin.ts";
import type { Danube, DanubeError, Schema } from "../../../src/entries/main.ts";
import type { Application } from "../harness/process.ts";
import type { SimulatedCluster, Simulation } from "../harness/simulation.ts";
import { type TokenService, validToken } from "../harness/token-service.ts";
import type { History, ProcessRecord } from "./history.ts";
import { type OrderPayload, requestTopic, topic } from "./messages.ts";
import { type LinkName, links, type Scenario } from "./scenario.ts";

/** A process of the scenario, with its client. */
export interface Actor {
  readonly application: Application;
  readonly record: ProcessRecord;
  readonly danube: Danube;
  readonly admin: Admin | undefined;
  /** Set if the topic has a schema. */
  readonly schema: Schema<OrderPayload> | undefined;
}

const failoverMs = 30_000;
const restartDelayMs = 1_000;
const exitTimeoutMs = 5_000;

const definition = {
  type: "object",
  properties: { id: { type: "string" }, bytes: { type: "integer" }, padding: { type: "string" } },
  required: ["id", "bytes", "padding"],
};

/** The cluster and the processes of a running scenario. */
export class Stage {
  readonly sim: Simulation;
  readonly scenario: Scenario;
  readonly cluster: SimulatedCluster;
  readonly tokens: TokenService | undefined;
  readonly history: History;
  /** The processes that are running or paused. */
  readonly actors: Set<Actor> = new Set();
  /** The indexes of the brokers that are killed or suspended. */
  readonly unreachable: Set<number> = new Set();

  static async start(sim: Simulation, scenario: Scenario): Promise<Stage> {
    const { brokers, bugs, tokenLifetimeS, proxy } = scenario.cluster;
    const cluster = await sim.startCluster({
      brokers,
      faults: bugs ? "0.23" : [],
      failoverMs,
      proxy,
      ...(tokenLifetimeS !== null && { tokens: [validToken] }),
    });
    const { dispatch, partitions } = scenario.topic;
    await cluster.createTopic(topic, { dispatch, ...(partitions > 0 && { partitions }) });
    if (scenario.requester) {
      await cluster.createTopic(requestTopic);
    }
    return new Stage(sim, scenario, cluster);
  }

  private constructor(sim: Simulation, scenario: Scenario, cluster: SimulatedCluster) {
    const { tokenLifetimeS } = scenario.cluster;
    this.sim = sim;
    this.scenario = scenario;
    this.cluster = cluster;
    this.tokens = tokenLifetimeS === null ? undefined : sim.startTokenService(1_000 * tokenLifetimeS);
    this.history = {
      scenario,
      processes: [],
      sends: [],
      attempts: [],
      requests: [],
      errors: [],
      stored: [],
      deadLetters: [],
      scriptRuns: [],
      scriptStored: [],
      scriptReceipts: new Set(),
      consumedAt: new Map(),
      largestWindow: 10,
      overflowed: new Set(),
      losses: [],
      bugStalls: [],
      growths: [],
      startedAt: 0,
      eventsEndedAt: 0,
      quietAt: 0,
      endedAt: 0,
      isStillBusy: false,
    };
  }

  spawn(name: string, link: LinkName, options: { subscription?: string; admin?: boolean } = {}): Actor {
    const application = this.sim.spawn(links[link]);
    const token = this.tokens?.tokenFor(application);
    const record: ProcessRecord = {
      name,
      subscription: options.subscription,
      events: application.events,
      startedAt: this.sim.now(),
      runningAt: undefined,
      stoppedAt: undefined,
      pauses: [],
      samples: [],
      leakedHandles: 0,
      mayWarn: false,
    };
    const actor: Actor = {
      application,
      record,
      danube: application.connect({ token }),
      admin: options.admin ? application.connectAdmin({ token }) : undefined,
      schema: this.scenario.topic.hasSchema
        ? application.modules.json<OrderPayload>("orders-value", { schema: definition })
        : undefined,
    };
    this.history.processes.push(record);
    this.actors.add(actor);
    return actor;
  }

  /** Retries a call that sets something up, like a supervisor that restarts a process. Records each failure. */
  async setUp<T>({ application, record }: Actor, call: string, attempt: () => Promise<T>): Promise<T | undefined> {
    while (record.stoppedAt === undefined) {
      try {
        return await attempt();
      } catch (error) {
        if (record.stoppedAt === undefined) {
          this.history.errors.push({ process: record, call, error: error as DanubeError, at: this.sim.now() });
          await application.sleep(restartDelayMs);
        }
      }
    }
    return undefined;
  }

  /** Freezes a process, and resolves when it has resumed. */
  async pause({ application, record }: Actor, forMs: number): Promise<void> {
    const isRunning = application.state === "running";
    if (isRunning) {
      record.pauses.push({ from: this.sim.now(), to: this.sim.now() + forMs });
      application.pause();
    }
    await this.sim.sleep(forMs);
    if (isRunning) {
      application.resume();
    }
  }

  kill(actor: Actor): void {
    actor.record.stoppedAt ??= this.sim.now();
    actor.application.kill();
    this.actors.delete(actor);
  }

  /** Closes the clients of a process, checks that nothing is left open, and ends the process. */
  async exit(actor: Actor): Promise<void> {
    const { application, record, danube, admin } = actor;
    record.stoppedAt ??= this.sim.now();
    const calledAt = this.sim.now();
    await danube.close({ timeoutMs: exitTimeoutMs });
    record.close = { calledAt, resolvedAt: this.sim.now(), timeoutMs: exitTimeoutMs };
    await admin?.close();
    // The application's own request for a token may still be in flight.
    await this.sim.sleep(this.tokens ? 1_000 : 0);
    record.leakedHandles = application.handles().referenced;
    this.kill(actor);
  }

  /** The names of a topic's partitions, or the name of the topic if it has none. */
  partitions(name: string = topic): string[] {
    const names = this.cluster.topics().map((state) => state.topic);
    return names.filter((other) => other.startsWith(name));
  }
}
