import type * as main from "../../../src/entries/main.ts";
import type { EmbeddedBroker } from "../../../src/entries/testing.ts";
import type { ClientModules } from "../../simulation/harness/programs.ts";

export type Options = Partial<main.ConnectOptions>;

/** What a path needs from the process in which it runs. */
export interface App {
  readonly modules: Pick<ClientModules, "json" | "lazyProducer" | "importNest">;
  /** The options of the application's clients, and their events. */
  readonly options: main.ConnectOptions;
  readonly events: readonly main.DanubeEvent[];
  /** The topic to which the path sends. */
  readonly topic: string;
  /** The topic from which its handler receives, if it has one. */
  readonly jobs: string;
  readonly publish: EmbeddedBroker["publish"];
  sleep(ms: number): Promise<void>;
}

export type Outage = "killed" | "suspended";

/** An application, its broker and their clock. */
export interface World extends App {
  readonly broker: EmbeddedBroker;
  readonly danube: main.Danube;
  /** Connects as another application. */
  connectPeer(): main.Danube;
  start(outage: Outage): Promise<void>;
  now(): number;
  /** How late a timer may seem to fire. */
  readonly toleranceMs: number;
  /** Number of timers and sockets that keep the process alive. Only a simulated process can tell. */
  referencedHandles?(): number;
}

/** Runs `script` in a new world. */
export type RunInWorld = (options: Options, script: (world: World) => Promise<void>) => Promise<void>;
