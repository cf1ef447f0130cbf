import type { DanubeError, Message, Subscription } from "../../../src/entries/main.ts";
import type { Attempt } from "./history.ts";
import { deadLetterTopic, type OrderPayload, parseId, subscriptionName, topic, unavailableTopic } from "./messages.ts";
import { isFault, type ServiceSpec } from "./scenario.ts";
import type { Actor, Stage } from "./stage.ts";

interface Replica {
  readonly actor: Actor;
  subscription?: Subscription<unknown> | undefined;
  /** Resolves when the replica has stopped consuming. */
  consuming?: Promise<void>;
}

/** How often the failing messages fail. After four attempts, a message is dead-lettered or ends `run`. */
const failuresPerMessage = { none: 0, transient: 1, persistent: 4 };

/** The replicas of an application that consumes the topic. */
export class Service {
  readonly #stage: Stage;
  readonly #spec: ServiceSpec;
  readonly #name: string;
  readonly #replicas: Replica[] = [];
  readonly #failures = new Map<string, number>();
  #spawned = 0;

  constructor(stage: Stage, index: number) {
    this.#stage = stage;
    this.#spec = stage.scenario.services[index] as ServiceSpec;
    this.#name = subscriptionName(index);
  }

  async start(): Promise<void> {
    for (let i = 0; i < this.#spec.replicas; i++) {
      await this.#startReplica();
    }
  }

  /** Replaces each replica in turn. */
  async deploy(overlapMs: number, stopTimeoutMs: number): Promise<void> {
    for (const old of [...this.#replicas]) {
      if (this.#remove(old)) {
        await this.#startReplica();
        await this.#stage.sim.sleep(overlapMs);
        await this.#stopReplica(old, stopTimeoutMs);
      }
    }
  }

  /** Kills the oldest replica, and starts another one after `downMs`. */
  async crash(downMs: number): Promise<void> {
    const [replica] = this.#replicas;
    if (replica && this.#remove(replica)) {
      this.#stage.kill(replica.actor);
      await this.#stage.sim.sleep(downMs);
      await this.#startReplica();
    }
  }

  async stop(): Promise<void> {
    await Promise.all(this.#replicas.splice(0).map((replica) => this.#stopReplica(replica, 0)));
  }

  #remove(replica: Replica): boolean {
    const index = this.#replicas.indexOf(replica);
    return index >= 0 && this.#replicas.splice(index, 1).length > 0;
  }

  /** Resolves when the replica is running, or when a readiness probe would have given up on it. */
  async #startReplica(): Promise<void> {
    const { link, type, admin, deadLetter } = this.#spec;
    const actor = this.#stage.spawn(`${this.#name}.${this.#spawned++}`, link, { subscription: this.#name, admin });
    const replica: Replica = { actor };
    this.#replicas.push(replica);
    const subscribe = async () => {
      replica.subscription = await this.#stage.setUp(actor, "subscribe", () =>
        actor.danube.subscribe<unknown>({
          topic,
          subscription: this.#name,
          type,
          admin: actor.admin,
          schema: actor.schema,
          deadLetter: deadLetter === "failing" ? unavailableTopic : deadLetter ? deadLetterTopic : undefined,
        }),
      );
      actor.record.runningAt = this.#stage.sim.now();
      if (replica.subscription) {
        replica.consuming = this.#consume(replica, replica.subscription);
      }
    };
    await Promise.race([subscribe(), this.#stage.sim.sleep(120_000)]);
  }

  /** Shuts down as the manual recommends. */
  async #stopReplica({ actor, subscription, consuming }: Replica, timeoutMs: number): Promise<void> {
    // A paused process handles SIGTERM when it resumes.
    await actor.application.sleep(0);
    actor.record.stoppedAt = this.#stage.sim.now();
    subscription?.stop({ timeoutMs });
    await consuming;
    await this.#stage.exit(actor);
  }

  async #consume(replica: Replica, subscription: Subscription<unknown>): Promise<void> {
    const { actor } = replica;
    try {
      await (this.#spec.reader === "run" ? this.#run(actor, subscription) : this.#loop(actor, subscription));
    } catch (error) {
      const { sim, history } = this.#stage;
      history.errors.push({ process: actor.record, call: "consume", error: error as DanubeError, at: sim.now() });
      // The process exits with the error, and its supervisor restarts it.
      if (this.#remove(replica)) {
        this.#stage.kill(actor);
        void sim.sleep(5_000).then(() => this.#startReplica());
      }
    }
  }

  async #run(actor: Actor, subscription: Subscription<unknown>): Promise<void> {
    const { concurrency, order, failures, deadLetter } = this.#spec;
    // A message also ends `run` if a fault prevents its dead-lettering.
    const mayFail = failures === "persistent" && (deadLetter !== true || this.#stage.scenario.events.some(isFault));
    for (let hasFailed = true; hasFailed && actor.record.stoppedAt === undefined;) {
      hasFailed = await subscription
        .run((message, { signal }) => this.#handle(actor, message, signal), { concurrency, order })
        .then(
          () => false,
          (error: DanubeError) => (mayFail && error.code === "HANDLER_FAILED") || Promise.reject(error),
        );
    }
  }

  async #loop(actor: Actor, subscription: Subscription<unknown>): Promise<void> {
    for await (const message of subscription) {
      await this.#handle(actor, message).catch(() => message.nack());
    }
  }

  async #handle({ application, record, schema }: Actor, message: Message<unknown>, signal?: AbortSignal) {
    const { sim, history } = this.#stage;
    const { id, bytes, padding } = schema ? (message.payload as OrderPayload) : message.json<OrderPayload>();
    const attempt: Attempt = {
      id,
      subscription: this.#name,
      process: record,
      number: message.attempt,
      isIntact: padding.length === bytes,
      startedAt: sim.now(),
      endedAt: undefined,
      result: undefined,
    };
    history.attempts.push(attempt);
    try {
      if (this.#shouldFail(id)) {
        attempt.result = "failed";
        throw new Error("the database is down");
      }
      if (isSlowJob(this.#spec, id)) {
        await application.sleep(this.#spec.slowJobMs, signal);
      }
      attempt.result = "succeeded";
    } finally {
      attempt.result ??= "aborted";
      attempt.endedAt = sim.now();
    }
  }

  #shouldFail(id: string): boolean {
    const { publisher, sequence, copy } = parseId(id);
    const count = this.#failures.get(id) ?? 0;
    this.#failures.set(id, count + 1);
    const mayFail = publisher.startsWith("publisher") && sequence % 7 === 4 && copy === 0;
    return mayFail && count < failuresPerMessage[this.#spec.failures];
  }
}

function isSlowJob({ slowJobs, spread }: ServiceSpec, id: string): boolean {
  const { publisher, sequence } = parseId(id);
  const step = spread ? 10 : 1;
  return publisher.startsWith("publisher") && sequence % step === 0 && sequence / step < slowJobs;
}
