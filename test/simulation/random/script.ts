import type { DanubeError, LazyProducer, Producer, ProducerOptions } from "../../../src/entries/main.ts";
import { move } from "./events.ts";
import { isAcknowledged, type ScriptRun, type ScriptSend } from "./history.ts";
import { idIn, listedSubscriptions, payloadOf, scriptTopic } from "./messages.ts";
import type { ScriptDisruption, ScriptSpec } from "./scenario.ts";
import type { Actor, Stage } from "./stage.ts";

/** How long a function idles between its warm-up and its first invocation. */
const warmUpMs = 1_000;
const maxCreations = 3;

/** A short-lived program that publishes to a topic of its own, and a reader of the subscriptions that it lists. */
export class Script {
  readonly #stage: Stage;
  readonly #spec: ScriptSpec;

  constructor(stage: Stage, spec: ScriptSpec) {
    this.#stage = stage;
    this.#spec = spec;
  }

  /** Runs the program, each time in a new process. Only the first run is disrupted. */
  async runAll(): Promise<void> {
    const { sim } = this.#stage;
    const { atS, replicaAfterMs } = this.#spec;
    await sim.sleep(1_000 * atS);
    if (replicaAfterMs === undefined) {
      return this.#runInSequence();
    }
    await Promise.all([
      this.#runInSequence(),
      sim.sleep(replicaAfterMs).then(() => new ScriptProcess(this.#stage, this.#spec, "script-replica").run(null)),
    ]);
    // A second or stale log loses messages only when its topic moves.
    for (const partition of this.#stage.partitions(scriptTopic)) {
      await move(this.#stage, partition);
    }
  }

  async #runInSequence(): Promise<void> {
    const { runs, disruption } = this.#spec;
    for (let run = 0; run < runs; run++) {
      await new ScriptProcess(this.#stage, this.#spec, `script-${run}`).run(run === 0 ? disruption : null);
    }
  }

  /** Starts the consumers that the script has published for, and gives them time to receive its messages. */
  async readAll(): Promise<void> {
    const { sim, history } = this.#stage;
    const acknowledged = history.scriptRuns.flatMap(({ sends }) => sends).filter(isAcknowledged);
    if (acknowledged.length === 0) {
      return;
    }
    const subscriptions = listedSubscriptions(this.#spec);
    const { danube, record } = this.#stage.spawn("script-reader", "lan");
    record.mayWarn = true;
    for (const { name: subscription, type } of subscriptions) {
      void danube
        .subscribe({ topic: scriptTopic, subscription, type })
        .then(({ run }) => run(({ payload }) => void history.scriptReceipts.add(`${subscription} ${idIn(payload)}`)))
        // The messages that it has not received are reported.
        .catch(() => {});
    }
    const isComplete = () => history.scriptReceipts.size >= acknowledged.length * subscriptions.length;
    for (const deadline = sim.now() + 45_000; !isComplete() && sim.now() < deadline;) {
      await sim.sleep(1_000);
    }
  }
}

type ScriptProducer = LazyProducer<string> & Partial<Pick<Producer<string>, "writable">>;

class ScriptProcess {
  readonly #stage: Stage;
  readonly #spec: ScriptSpec;
  readonly #actor: Actor;
  readonly #record: ScriptRun;
  /** Aborts the calls that are in flight, and is then replaced. */
  #controller = new AbortController();
  #closing: Promise<void> | undefined;

  constructor(stage: Stage, spec: ScriptSpec, name: string) {
    this.#stage = stage;
    this.#spec = spec;
    this.#actor = stage.spawn(name, spec.link, { admin: spec.admin });
    this.#record = { process: this.#actor.record, sends: [], flushes: [], wasKilled: false };
    stage.history.scriptRuns.push(this.#record);
  }

  async run(disruption: ScriptDisruption | null): Promise<void> {
    const { application, record } = this.#actor;
    record.mayWarn = this.#spec.disruption !== null && this.#spec.disruption.kind !== "abort";
    const { promise: killed, resolve: onKilled } = Promise.withResolvers<void>();
    let steps = 0;
    application.afterEachCallback(() => {
      if (disruption && ++steps === disruption.step) {
        this.#disrupt(disruption, onKilled);
      }
    });
    await Promise.race([killed, this.#publish().then(() => this.#close(null))]);
    application.afterEachCallback(undefined);
    if (!this.#record.wasKilled) {
      // A place in the queue that `ready()` has reserved, and that no send takes, expires after 10 ms.
      await application.sleep(11);
      await this.#stage.exit(this.#actor);
    }
  }

  #disrupt(disruption: ScriptDisruption, onKilled: () => void): void {
    switch (disruption.kind) {
      case "close":
        void this.#close(disruption.timeoutMs);
        break;
      case "abort":
        // No callback of the process runs while its request is on the way to the broker.
        void this.#stage.sim.sleep(disruption.afterMs ?? 0).then(() => {
          this.#controller.abort();
          this.#controller = new AbortController();
        });
        break;
      case "freeze":
        void this.#stage.pause(this.#actor, 1_000 * disruption.forS);
        break;
      case "kill":
        this.#record.wasKilled = true;
        this.#stage.kill(this.#actor);
        onKilled();
    }
  }

  #close(timeoutMs: number | null): Promise<void> {
    const { sim } = this.#stage;
    const record = this.#record;
    if (!this.#closing) {
      const close: NonNullable<ScriptRun["close"]> = { calledAt: sim.now(), timeoutMs, earlier: [...record.sends] };
      record.close = close;
      this.#closing = this.#actor.danube.close({ timeoutMs: timeoutMs ?? undefined }).then(() => {
        close.resolvedAt = sim.now();
      });
    }
    return this.#closing;
  }

  async #publish(): Promise<void> {
    const { style, messages, intervalMs, warmsUp } = this.#spec;
    const { application } = this.#actor;
    const producer = await this.#createProducer();
    if (!producer) {
      return;
    }
    if (warmsUp) {
      void producer.ready();
      await application.sleep(warmUpMs);
    }
    if (style === "stream" && producer.writable) {
      return this.#pipe(producer.writable());
    }
    for (let i = 0; i < messages; i++) {
      const sending = this.#send(producer);
      if (style === "await") {
        await sending;
        await application.sleep(intervalMs);
      }
    }
    if (style === "flush") {
      const earlier = [...this.#record.sends];
      await producer.flush();
      this.#record.flushes.push({ earlier, resolvedAt: this.#stage.sim.now() });
    }
  }

  async #createProducer(): Promise<ScriptProducer | undefined> {
    const { application, danube, admin } = this.#actor;
    const { isLazy, partitions, createTimeoutMs } = this.#spec;
    const options: ProducerOptions<string> = {
      topic: scriptTopic,
      dispatch: "reliable",
      partitions: partitions || undefined,
      subscriptions: listedSubscriptions(this.#spec),
      admin,
      createTimeoutMs: createTimeoutMs ?? undefined,
    };
    if (isLazy) {
      return application.modules.lazyProducer(danube, options);
    }
    for (let attempt = 0; attempt < maxCreations; attempt++) {
      const { signal } = this.#controller;
      const producer = await danube.createProducer({ ...options, signal }).catch(() => undefined);
      if (producer) {
        return producer;
      }
    }
    return undefined;
  }

  async #send({ send }: ScriptProducer): Promise<void> {
    const { sim } = this.#stage;
    const { process, sends } = this.#record;
    const { abortAfterMs } = this.#spec;
    const controller = abortAfterMs ? new AbortController() : this.#controller;
    const { signal } = controller;
    if (abortAfterMs) {
      void sim.sleep(abortAfterMs).then(() => controller.abort());
    }
    const record: ScriptSend = {
      id: `${process.name}/${sends.length}/0`,
      startedAt: sim.now(),
      timeoutMs: this.#spec.sendTimeoutMs ?? 60_000,
    };
    sends.push(record);
    signal.addEventListener("abort", () => (record.abortedAt = sim.now()));
    await send(JSON.stringify(payloadOf(record.id, 0)), { timeoutMs: record.timeoutMs, signal }).catch(
      (error: DanubeError) => (record.error = error),
    );
    record.settledAt = sim.now();
  }

  /** A stream reports no result for each message. If it closes without an error, all of them were acknowledged. */
  async #pipe(stream: WritableStream<string>): Promise<void> {
    const { sim } = this.#stage;
    const { process, sends } = this.#record;
    const ids = Array.from({ length: this.#spec.messages }, (_, i) => `${process.name}/${i}/0`);
    const startedAt = sim.now();
    const writer = stream.getWriter();
    const writes = ids.map((id) => writer.write(JSON.stringify(payloadOf(id, 0))));
    const isClosed = await Promise.all([...writes, writer.close()]).then(
      () => true,
      () => false,
    );
    if (isClosed) {
      this.#record.queuedAfterStream = this.#actor.danube.status().producers[0]?.queuedMessages ?? 0;
      sends.push(...ids.map((id) => ({ id, startedAt, settledAt: sim.now(), timeoutMs: Number.POSITIVE_INFINITY })));
    }
  }
}
