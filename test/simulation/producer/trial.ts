import { expect } from "vitest";
import type { CloseOptions, Danube, DanubeError, MessageId, Order, Producer } from "../../../src/entries/main.ts";
import type { AcceptedMessage } from "../../../src/entries/testing.ts";
import type { Random } from "../../support/random.ts";
import type { Application } from "../harness/process.ts";
import type { SimulatedCluster, Simulation } from "../harness/simulation.ts";
import { FaultyTransport } from "./faulty-transport.ts";

export interface TrialOptions {
  order: Order;
  partitions: number | undefined;
  resend: "always" | "never";
  maxQueuedMessages: number;
  maxQueuedBytes: number;
  maxInFlight: number;
}

export interface Send {
  /** Zero-based index of the `send` call. */
  readonly index: number;
  readonly content: Pick<AcceptedMessage, "text" | "key" | "attributes">;
  wasQueued: boolean;
  /** Set when the send settles. */
  result?: { id?: MessageId; error?: DanubeError; wasStored: boolean };
}

export const topic = "/default/orders";
const sendTimeoutMs = 300;
const maxMessageBytes = 900;
/** Timeouts that are close together fire in one batch. */
const slackMs = 25;
/** A producer that seems to have recreated its topic takes it for deleted, and holds its messages while it restores it. */
const restoreMs = 2_500;

/**
 * Operations on a producer whose calls fail at random. Each operation checks what it can observe. A check that fails in
 * a callback is an unhandled rejection, which fails the simulation.
 */
export class Trial {
  readonly sends: Send[] = [];
  readonly transport: FaultyTransport;
  readonly app: Application;
  readonly danube: Danube;
  /** Number of `ready()` and `flush()` calls that have not resolved. */
  waiting = 0;
  readonly #sim: Simulation;
  readonly #cluster: SimulatedCluster;
  readonly #random: Random;
  readonly #options: TrialOptions;
  #producer!: Producer;
  #hasAwaitedReady = false;

  constructor(sim: Simulation, cluster: SimulatedCluster, random: Random, options: TrialOptions) {
    this.#sim = sim;
    this.#cluster = cluster;
    this.#random = random;
    this.#options = options;
    this.app = sim.spawn();
    this.transport = new FaultyTransport(sim, this.app, random);
    this.danube = this.app.connect({
      transport: this.transport.create,
      attemptTimeoutMs: 25,
      sendTimeoutMs,
      maxMessageBytes,
      backoff: () => random.below(4),
    });
  }

  /** Creates the producer, with fault injection paused. */
  async open(): Promise<void> {
    const { faults } = this.transport;
    this.transport.faults = { ...faults, rate: 0 };
    const options = { ...this.#options, topic, dispatch: "reliable", createTimeoutMs: 1_000 } as const;
    this.#producer = await this.danube.createProducer(options);
    this.transport.faults = faults;
  }

  /** Sends a random message. An impatient send may have an abort signal or a short timeout. */
  send(mayTimeOut = true): void {
    const random = this.#random;
    const index = this.sends.length;
    const text = `${index}:${"x".repeat(random.below(random.below(10) === 0 ? 1_000 : 100))}`;
    const key = random.pick([undefined, undefined, "", "a", "b", "c"]);
    const attributes: Record<string, string> = random.below(3) === 0 ? { index: String(index) } : {};
    const send: Send = { index, content: { text, key, attributes: { ...attributes } }, wasQueued: false };
    this.sends.push(send);

    const timeoutMs = mayTimeOut && random.below(4) === 0 ? 1 + random.below(60) : undefined;
    const signal = mayTimeOut && random.below(5) === 0 ? this.#signalFor(send) : undefined;
    const deadline = this.#sim.now() + (timeoutMs ?? sendTimeoutMs) + slackMs;
    const before = this.checkQueue();
    const payload = new TextEncoder().encode(text);
    const sending = this.#producer.send(payload, { key, attributes, timeoutMs, signal });
    // Mutating the arguments after send() must not affect the message.
    payload.fill(0);
    attributes["late"] = "yes";
    send.wasQueued = this.checkQueue().messages > before.messages;

    const settle = (result: { id?: MessageId; error?: DanubeError }) => {
      send.result = { ...result, wasStored: this.stored().some((message) => message.text === text) };
      expect(this.#sim.now(), `the time at which #${index} settled`).toBeLessThanOrEqual(deadline);
      if (result.error?.code === "QUEUE_FULL") {
        const { maxQueuedMessages, maxQueuedBytes } = this.#options;
        const wasFull = before.messages >= maxQueuedMessages || before.bytes + 1_000 > maxQueuedBytes;
        expect(wasFull, `whether the queue was full when it rejected #${index}`).toBe(true);
      }
    };
    void sending.then(
      (id) => settle({ id }),
      (error) => settle({ error }),
    );
  }

  #signalFor(send: Send): AbortSignal {
    const controller = new AbortController();
    const ms = this.#random.below(70) - 7;
    if (ms < 0) {
      controller.abort();
    } else {
      void this.#sim.sleep(ms).then(async () => {
        controller.abort();
        await this.#sim.sleep(0);
        expect(send.result, `the result of #${send.index} after its abort`).toBeDefined();
      });
    }
    return controller.signal;
  }

  sendWhenReady(): void {
    this.#hasAwaitedReady = true;
    this.#whenResolved(this.#producer.ready(), () => this.send());
  }

  flush(): void {
    const earlier = this.pending();
    this.#whenResolved(this.#producer.flush(), () => expect(earlier.filter(({ result }) => !result)).toEqual([]));
  }

  #whenResolved(promise: Promise<void>, callback: () => void): void {
    this.waiting++;
    void promise.then(() => {
      this.waiting--;
      callback();
    });
  }

  /** Closes the producer or the client with a random timeout, and sends during and after the close. */
  async close(target: "producer" | "client"): Promise<void> {
    const options = this.#random.pick<CloseOptions>([{}, { timeoutMs: 0 }, { timeoutMs: this.#random.below(40) }]);
    const deadline = this.#sim.now() + (options.timeoutMs ?? sendTimeoutMs) + slackMs;
    const closing = (target === "client" ? this.danube : this.#producer).close(options);
    this.send();
    await closing;
    await this.#sim.sleep(0);
    expect(this.#sim.now(), `the time at which the ${target} closed`).toBeLessThanOrEqual(deadline);
    expect(this.pending()).toEqual([]);
    expect([...this.transport.inFlight].filter(({ method }) => method === "SendMessage")).toEqual([]);
    this.send();
  }

  /** Ends the faults, and expects every later send to be acknowledged. */
  async recover(): Promise<void> {
    this.transport.faults.rate = 0;
    await this.#sim.sleep(100);
    if (this.#sim.now() < this.transport.claimedCreationAt + restoreMs) {
      await this.#sim.sleep(restoreMs);
    }
    // A failover hold can keep `ready()` callers waiting, and `flush()` does not cover their later messages.
    await this.#sim.until(() => this.waiting === 0, sendTimeoutMs);
    await this.#producer.flush();
    expect(this.checkQueue().messages).toBe(0);
    const first = this.sends.length;
    this.#hasAwaitedReady = true;
    // The first messages may discover a failover, whose hold keeps them for up to half of their timeout.
    for (const maxWaitMs of [sendTimeoutMs / 2 + slackMs, 100]) {
      for (let i = 0; i < 30; i++) {
        const startedAt = this.#sim.now();
        await this.#producer.ready();
        expect(this.#sim.now() - startedAt).toBeLessThanOrEqual(maxWaitMs);
        this.send(false);
      }
      await this.#producer.flush();
      await this.#sim.sleep(10_000);
    }
    const errors = this.sends.slice(first).flatMap(({ result }) => result?.error ?? []);
    expect(errors.filter(({ code }) => code !== "MESSAGE_TOO_LARGE")).toEqual([]);
    expect(this.transport.open.size).toBeLessThanOrEqual(this.#cluster.urls.length);
  }

  /** Returns the size of the send queue, and expects it to be within the limits. */
  checkQueue(): { messages: number; bytes: number } {
    const { producers } = this.danube.status();
    const messages = producers.reduce((sum, { queuedMessages }) => sum + queuedMessages, 0);
    const bytes = producers.reduce((sum, { queuedBytes }) => sum + queuedBytes, 0);
    const { maxQueuedMessages, maxQueuedBytes } = this.#options;
    // An empty queue always accepts one message. After ready(), so does a queue that is at most half full.
    const mayHaveLargeMessage = this.#hasAwaitedReady && bytes <= maxQueuedBytes / 2 + maxMessageBytes;
    const isOverfull = messages > maxQueuedMessages || (messages > 1 && bytes > maxQueuedBytes && !mayHaveLargeMessage);
    if (isOverfull || messages < 0 || bytes < 0 || (messages === 0) !== (bytes === 0)) {
      expect.fail(`the queue holds ${messages} messages and ${bytes} bytes`);
    }
    return { messages, bytes };
  }

  pending(): Send[] {
    return this.sends.filter(({ result }) => !result);
  }

  /** The messages that the brokers have accepted, in the order of each partition. */
  stored(): AcceptedMessage[] {
    return this.#cluster.topics().flatMap(({ topic }) => this.#cluster.messages(topic));
  }
}
