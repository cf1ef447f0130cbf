import type { Dispatch, Message, SubscriptionType } from "../../../src/entries/main.ts";
import type { Rpc } from "../../../src/entries/testing.ts";
import { denied } from "../../simulation/fixture.ts";
import type { Application, Warning } from "../../simulation/harness/process.ts";
import type { SimulatedCluster, Simulation } from "../../simulation/harness/simulation.ts";
import type { Consumer, Path } from "./paths.ts";

/** The calls of a consumer that each kind of token may not make. */
export const deniedCalls: Record<"all permissions" | "no ManageTopic" | "only Consume", readonly Rpc[]> = {
  "all permissions": [],
  "no ManageTopic": ["ExplainConsumerStall"],
  "only Consume": ["ExplainConsumerStall", "CreateProducer"],
};

export interface Setting {
  readonly path: Path & { readonly name: string };
  readonly dispatch: Dispatch;
  readonly type: SubscriptionType;
  readonly token: keyof typeof deniedCalls;
  readonly partitions: number;
  /** Number of messages that are handled before the disturbance. */
  readonly earlier: number;
  /** Number of messages that are unhandled during the disturbance. */
  readonly backlog: number;
}

const topic = "/default/numbers";

/** One process of the application. */
export class Replica {
  readonly app: Application;
  /** `"hold"` keeps the work from ending until this field changes, or the handler's signal aborts. */
  behaviour: "succeed" | "hold" | "fail" | "fail once" | "nack once" = "succeed";
  consumer!: Consumer;
  /** Resolves when the latest reader has ended. */
  reading: Promise<unknown> | undefined;
  /** Aborts the `signal` of the readers. */
  readonly shutdown: AbortController = new AbortController();
  readonly handled: number[] = [];
  readonly errors: Error[] = [];

  constructor(app: Application) {
    this.app = app;
  }

  read(): void {
    this.reading = this.consumer.read(this.shutdown.signal).catch((error) => this.errors.push(error));
  }

  readonly work = async ({ json, attempt, nack }: Message<unknown>, signal?: AbortSignal): Promise<void> => {
    while (this.behaviour === "hold") {
      await this.app.sleep(100, signal);
    }
    if (this.behaviour === "fail" || (this.behaviour === "fail once" && attempt === 1)) {
      throw new Error("the database is down");
    }
    if (this.behaviour === "nack once" && attempt === 1) {
      return nack({ delayMs: 300 });
    }
    this.handled.push(json());
  };
}

/** A topic with numbered messages, the replicas that read it, and the record of what they have done. */
export class Trial {
  readonly sim: Simulation;
  readonly cluster: SimulatedCluster;
  readonly setting: Setting;
  readonly replicas: Replica[] = [];
  readonly published: number[] = [];
  readonly deadLettered: number[] = [];
  /** What `explain()` has returned. */
  readonly reasons: string[] = [];

  private constructor(sim: Simulation, cluster: SimulatedCluster, setting: Setting) {
    this.sim = sim;
    this.cluster = cluster;
    this.setting = setting;
  }

  static async create(sim: Simulation, setting: Setting): Promise<Trial> {
    const { dispatch, partitions, token } = setting;
    const cluster = await sim.startCluster({ faults: "0.23", brokers: 2 });
    await cluster.createTopic(topic, { dispatch, partitions: partitions || undefined });
    for (const rpc of deniedCalls[token]) {
      cluster.fault({ rpc, ...denied });
    }
    return new Trial(sim, cluster, setting);
  }

  async startReplica({ hasDeadLetter = true }: { hasDeadLetter?: boolean } = {}): Promise<Replica> {
    const replica = new Replica(this.sim.spawn({ rttMs: 10 }));
    const deadLetter = ({ json }: Message<unknown>) => void this.deadLettered.push(json());
    const options = { topic, subscription: "counter", type: this.setting.type, ...(hasDeadLetter && { deadLetter }) };
    replica.consumer = await this.setting.path.open(replica.app, this.cluster.urls, options, replica.work);
    replica.read();
    this.replicas.push(replica);
    return replica;
  }

  /** Resolves when the messages have had the time to arrive. */
  async publish(count: number = this.setting.backlog, intervalMs = 2): Promise<void> {
    for (let i = 0; i < count; i++) {
      const number = this.published.length;
      this.published.push(number);
      await this.cluster.publish(topic, String(number), { key: `key-${number}` });
      await this.sim.sleep(intervalMs);
    }
    await this.sim.sleep(40);
  }

  /** Waits until every message is accounted for. The promises decide what it means if that never happens. */
  async settle(timeoutMs = 15_000): Promise<void> {
    await this.sim.until(() => this.missing().length <= this.dropped(), timeoutMs).catch(() => {});
  }

  handled(): number[] {
    return this.replicas.flatMap(({ handled }) => handled);
  }

  missing(): number[] {
    const done = new Set([...this.handled(), ...this.deadLettered]);
    return this.published.filter((number) => !done.has(number));
  }

  dropped(): number {
    return this.replicas.reduce((sum, { consumer }) => sum + consumer.subscription.status().dropped, 0);
  }

  warnings(code?: Warning["code"]): Warning[] {
    return this.replicas.flatMap(({ app }) => app.warnings(code));
  }
}
