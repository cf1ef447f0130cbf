import type { Admin, FailurePolicy } from "../../../src/entries/admin.ts";
import type { Danube } from "../../../src/entries/main.ts";
import type { Application } from "../harness/process.ts";
import type { SimulatedCluster, Simulation } from "../harness/simulation.ts";
import { validToken } from "../harness/token-service.ts";
import { databaseDown, type Release, Replica } from "./replica.ts";

export const topic = "/store/orders";
export const deadLetter = "/store/dead-orders";

export interface Cell {
  readonly event: RoutineEvent & { name: string };
  readonly replicas: number;
  readonly type: "shared" | "exclusive";
}

export interface RoutineEvent {
  /** Resolves when the cause is gone. */
  run(service: Service): Promise<unknown>;
  /** Messages per second. Default: 1. */
  rate?: number;
  /** Default: 3, as in the example. */
  partitions?: number;
  hasKeys?: false;
  /** Default: that of the example. */
  policy?: Partial<FailurePolicy>;
  release?: Release;
  changesToken?: true;
  /** Whether the event causes no warning and no dead letter. */
  isHealthy?: boolean;
}

export interface Job {
  readonly number: number;
  readonly ms: number;
  readonly sentAt: number;
  isAccepted: boolean;
  /** The process of each attempt. */
  readonly startedIn: Application[];
  doneAt?: number;
}

/** The example's consumers under steady traffic, and what an operator can do to them. */
export class Service {
  readonly sim: Simulation;
  readonly cell: Cell;
  readonly cluster: SimulatedCluster;
  readonly operator: Application;
  readonly admin: Admin;
  readonly danube: Danube;
  readonly jobs: Job[] = [];
  readonly replicas: Replica[] = [];
  /** Includes those that have exited. */
  readonly processes: Application[] = [];
  /** The dead letters in the example's database, by ID. */
  readonly letters: Map<string, Uint8Array> = new Map();
  /** When a readiness probe failed, or found no replica. */
  readonly unreadyAt: number[] = [];
  token: string = validToken;
  isLetterTableDown = false;
  /** Runs before each database write. */
  fault: ((job: Job, app: Application, signal: AbortSignal) => unknown) | undefined;
  publish = (order: object, key: string | undefined): Promise<unknown> =>
    this.cluster.publish(topic, JSON.stringify(order), { key });
  #traffic: object | undefined;

  constructor(sim: Simulation, cell: Cell, cluster: SimulatedCluster) {
    this.sim = sim;
    this.cell = cell;
    this.cluster = cluster;
    this.operator = sim.spawn();
    this.admin = this.operator.connectAdmin({ token: validToken });
    this.danube = this.operator.connect({ token: validToken });
  }

  static async start(sim: Simulation, cell: Cell): Promise<Service> {
    const { event } = cell;
    const { partitions = 3, policy = { ackTimeoutMs: 600_000, maxRedeliveryCount: 1_000_000 } } = event;
    const cluster = await sim.startCluster({ faults: "0.23", namespaces: ["store"], tokens: [validToken] });
    const service = new Service(sim, cell, cluster);
    await cluster.createTopic(topic, { partitions });
    await cluster.createTopic(deadLetter);
    await service.admin.subscriptions.setFailurePolicy(topic, "billing", policy);
    await service.danube.createProducer({
      topic,
      subscriptions: [{ name: "billing", type: cell.type }],
    });
    await service.scale(cell.replicas);
    // Exclusive replicas take this long to agree on the active one.
    await sim.sleep(cell.type === "exclusive" ? 6_000 : 0);
    return service;
  }

  /** Like `sim.until`, but cheap enough to wait for minutes. */
  async until(condition: () => unknown, timeoutMs: number): Promise<void> {
    for (const deadline = this.sim.now() + timeoutMs; !condition(); await this.sim.sleep(100)) {
      if (this.sim.now() >= deadline) {
        throw new Error(`still false after ${timeoutMs} ms: ${condition}`);
      }
    }
  }

  /** Publishes an order whose handler takes `ms`. */
  send(ms = 5, customer = `customer-${this.jobs.length}`): Job {
    const job: Job = { number: this.jobs.length, ms, sentAt: this.sim.now(), isAccepted: false, startedIn: [] };
    this.jobs.push(job);
    const key = this.cell.event.hasKeys === false ? undefined : customer;
    this.publish({ id: `o-${job.number}`, customer, total: job.number }, key).then(
      () => (job.isAccepted = true),
      () => {},
    );
    return job;
  }

  /** Replaces the traffic. `gapOf` returns the pause after a message, in multiples of the average. */
  async setTraffic(rate: number, durationOf?: (i: number) => number, gapOf?: (i: number) => number): Promise<void> {
    const traffic = {};
    this.#traffic = traffic;
    for (let i = 1; rate > 0 && this.#traffic === traffic; i++) {
      this.send(durationOf?.(i));
      await this.sim.sleep((1_000 / rate) * (gapOf?.(i) ?? 1));
    }
  }

  async handle(number: number, app: Application, signal: AbortSignal): Promise<void> {
    const job = this.jobs[number] as Job;
    job.startedIn.push(app);
    await this.fault?.(job, app, signal);
    await app.sleep(job.ms, signal);
    job.doneAt ??= this.sim.now();
  }

  async saveDeadLetter({ id, bytes }: { id: string; bytes: Uint8Array }): Promise<void> {
    if (this.isLetterTableDown) {
      throw databaseDown;
    }
    this.letters.set(id, bytes);
  }

  launch(release: Release = this.cell.event.release ?? {}): Replica {
    const replica = new Replica(this, release);
    this.replicas.push(replica);
    return replica;
  }

  async add(release?: Release): Promise<void> {
    const replica = this.launch(release);
    await this.until(() => replica.isReady(), 60_000);
  }

  async remove(replica: Replica): Promise<void> {
    this.replicas.splice(this.replicas.indexOf(replica), 1);
    await replica.remove();
    if (this.replicas.length === 0) {
      this.unreadyAt.push(this.sim.now());
    }
  }

  async scale(count: number): Promise<void> {
    await Promise.all(this.replicas.slice(count).map((replica) => this.remove(replica)));
    while (this.replicas.length < count) {
      await this.add();
    }
  }

  async deploy(release?: Release): Promise<void> {
    for (const old of [...this.replicas]) {
      await this.add(release);
      await this.remove(old);
    }
  }

  /** Handles the dead letters of the database, republishes those of the topic, and resolves with their number. */
  async replay(): Promise<number> {
    for (const bytes of this.letters.values()) {
      await this.handle(JSON.parse(new TextDecoder().decode(bytes)).total, this.operator, new AbortController().signal);
    }
    if (this.cluster.messages(deadLetter).length === 0) {
      return this.letters.size;
    }
    await using letters = await this.danube.subscribe({ topic: deadLetter, subscription: "dead-letters" });
    const { handled } = await letters.run(
      ({ bytes, key }) => this.cluster.publish(topic, bytes, { key }).then(() => this.sim.sleep(20)),
      { forMs: 15_000 },
    );
    return this.letters.size + handled;
  }
}
