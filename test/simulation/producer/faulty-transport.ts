import type { Transport } from "@connectrpc/connect";
import type { Random } from "../../support/random.ts";
import type { Application } from "../harness/process.ts";
import type { Simulation } from "../harness/simulation.ts";
import { Sidecar } from "../sidecar.ts";
import { type CallFault, drawFault } from "./call-faults.ts";

interface Call {
  readonly method: string;
  readonly topic: string | undefined;
  readonly key: string | undefined;
}

/** The fields of the requests that identify a topic and a key. */
interface Request {
  topicName?: string;
  msgId?: { topicName: string };
  routingKey?: string;
}

/** A custom transport that fails a random share of the calls, and observes how the client uses it. */
export class FaultyTransport {
  /** The fraction of calls that fail, and whether failures may be permanent. */
  faults = { rate: 0, mayBePermanent: false };
  readonly inFlight: Set<Call> = new Set();
  /** Peak concurrency: SendMessage per topic and per key, CreateProducer per topic. */
  readonly peaks = { sendsPerTopic: 0, sendsPerKey: 0, creationsPerTopic: 0 };
  /** Number of SendMessage calls that were already aborted when they were made. */
  abortedSends = 0;
  /** When a fault last claimed that the call had created the topic. */
  claimedCreationAt: number = Number.NEGATIVE_INFINITY;
  /** The transports that the client has not closed. */
  readonly open: Set<object> = new Set();
  readonly #sim: Simulation;
  readonly #app: Application;
  readonly #random: Random;
  readonly #sidecar: Sidecar;

  constructor(sim: Simulation, app: Application, random: Random) {
    this.#sim = sim;
    this.#app = app;
    this.#random = random;
    this.#sidecar = new Sidecar(sim, app);
  }

  /** The `transport` option. */
  readonly create = (url: string): Transport & { close(): void } => {
    const { CallFailure } = this.#app.modules;
    const forward = this.#sidecar.unaryTo(url);
    const failCalls = new Set<(failure: Error) => void>();
    this.open.add(failCalls);
    return {
      unary: async (method, signal, ...rest) => {
        const call = this.#observe(method.name, rest[2] as Request, signal);
        const { promise: ended, reject } = Promise.withResolvers<never>();
        signal?.addEventListener("abort", () => reject(new CallFailure("aborted", "the call was aborted")));
        failCalls.add(reject);
        try {
          return await Promise.race([ended, this.#call(method.name, () => forward(method, signal, ...rest))]);
        } finally {
          this.inFlight.delete(call);
          failCalls.delete(reject);
        }
      },
      stream: () => Promise.reject(new Error("producers open no streams")),
      close: () => {
        this.open.delete(failCalls);
        for (const fail of failCalls) {
          fail(new CallFailure("lost", "the transport was closed"));
        }
      },
    };
  };

  async #call<T>(method: string, forward: () => Promise<T>): Promise<T> {
    const random = this.#random;
    await this.#sim.sleep(random.below(3));
    if (random.next() >= this.faults.rate) {
      return forward();
    }
    const { failure, processed }: CallFault = drawFault(random, method, this.faults.mayBePermanent);
    const ignoreResult = () => forward().catch(() => {});
    if (processed === "before") {
      await ignoreResult();
    } else if (processed === "late") {
      void this.#sim.sleep(random.below(40)).then(ignoreResult);
    }
    if (!failure) {
      return new Promise(() => {});
    }
    if (failure.message.includes("metadata was created")) {
      this.claimedCreationAt = this.#sim.now();
    }
    throw new this.#app.modules.CallFailure(failure.kind, failure.message, failure);
  }

  #observe(method: string, request: Request, signal: AbortSignal | undefined): Call {
    const call = { method, topic: request.topicName ?? request.msgId?.topicName, key: request.routingKey };
    const { inFlight, peaks } = this;
    const similar = [...inFlight.add(call)].filter((other) => other.method === method && other.topic === call.topic);
    if (method === "SendMessage") {
      this.abortedSends += signal?.aborted ? 1 : 0;
      peaks.sendsPerTopic = Math.max(peaks.sendsPerTopic, similar.length);
      peaks.sendsPerKey = Math.max(peaks.sendsPerKey, similar.filter(({ key }) => key === call.key).length);
    } else if (method === "CreateProducer") {
      peaks.creationsPerTopic = Math.max(peaks.creationsPerTopic, similar.length);
    }
    return call;
  }
}
