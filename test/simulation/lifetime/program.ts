import type { Danube, Producer, Subscription } from "../../../src/entries/main.ts";
import type { BrokerOptions } from "../../../src/entries/testing.ts";
import type { Application, ClientOptions } from "../harness/process.ts";
import type { SimulatedCluster, Simulation } from "../harness/simulation.ts";

/** The state of one run of a program. */
export interface Context {
  readonly sim: Simulation;
  readonly cluster: SimulatedCluster;
  readonly app: Application;
  readonly danube: Danube;
  /** A name that no other run uses. */
  readonly topic: string;
  /** Passed to every call that accepts a signal. */
  readonly controller: AbortController;
  /** Records the outcome of a promise. Resolves with its value, or with `undefined` if it rejects. */
  track<T>(name: string, promise: Promise<T>): Promise<T | undefined>;
  /** Makes all brokers unresponsive, including for the calls in flight. */
  startOutage(): void;
  /** Kills the owner of the topic. The other broker takes over shortly afterwards. */
  killOwner(): void;
  /** The producer, while it is open. */
  producer?: Producer<string> | undefined;
  /** The subscription, while it is open. */
  subscription?: Subscription | undefined;
  /** Work for the next message handler to run. */
  nextWork?: (() => unknown) | undefined;
}

/** An application that is disrupted at every step. */
export interface Program {
  name: string;
  /** Uses a new client without closing it. */
  run(context: Context): Promise<void>;
  cluster?: BrokerOptions;
  client?: ClientOptions;
  /** Creates the topic in advance. */
  existingTopic?: { partitions?: number };
  /** Makes every call wait for a slow token provider. */
  slowToken?: boolean;
  /** Uses a custom transport that ignores signals, timeouts and `close()`, as a user's interceptor can. */
  ignoresAborts?: boolean;
  /** Milliseconds by which calls without a response may exceed their timeout. */
  slackMs?: number;
  /** Milliseconds for which the cleanup of abandoned work may continue in the background. */
  cleanupMs?: number;
  /** Verifies that the client still works after a disruption that left it open. */
  verify?(context: Context): Promise<void>;
}
