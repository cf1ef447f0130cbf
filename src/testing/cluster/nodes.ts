import { sleep } from "../../lib/timers.ts";
import type { Broker } from "../broker.ts";
import type { RequestHandler } from "../http2/exchange.ts";
import type { Server } from "../server/tcp-server.ts";
import { Membership } from "../state/membership.ts";
import { type ClusterMetadata, isAssignedTo, type TopicRecord } from "../state/metadata.ts";
import type { ClusterOptions } from "../state/options.ts";
import { hasFeature } from "../versions/features.ts";
import type { ServedTopic } from "./cluster-topics.ts";

const drainStepMs = 4;
/** How long a real broker waits before it retries loading a topic whose metadata is incomplete. */
const loadRetryMs = 500;

/** A broker together with its servers and lifecycle state. */
export interface BrokerNode {
  readonly broker: Broker;
  readonly server: Server;
  /** The admin server, if the admin API has a separate port. */
  readonly admin: Server | undefined;
  readonly metrics: Server | undefined;
  readonly handler: RequestHandler;
  killCount: number;
  /** Aborted when the broker is killed, and then replaced. */
  lifetime: AbortController;
  cancelFailover: (() => void) | undefined;
}

export function serversOf({ server, admin, metrics }: BrokerNode): Server[] {
  return [server, admin, metrics].filter((candidate) => candidate !== undefined);
}

/** The brokers of a cluster: their failures, and the assignment of topics to them. */
export class BrokerNodes {
  readonly all: BrokerNode[] = [];
  /** Indexes of the drained brokers, which are not assigned any topics. */
  readonly drained: Set<number> = new Set();
  /** How long a topic rejects messages before it is unloaded. A real broker takes about a second for 40 MB. */
  drainMs = 20;
  readonly membership: Membership;
  readonly #metadata: ClusterMetadata;
  readonly #options: ClusterOptions;

  constructor(metadata: ClusterMetadata, options: ClusterOptions) {
    this.#metadata = metadata;
    this.#options = options;
    this.membership = new Membership(options, () => this.running().map(({ broker }) => broker.index));
  }

  at(index: number): BrokerNode {
    const node = this.all[index];
    if (!node) {
      throw new RangeError(`broker index ${index} is out of range: expected 0 to ${this.all.length - 1}`);
    }
    return node;
  }

  /** The brokers that are neither killed nor suspended. */
  running(): BrokerNode[] {
    return this.all.filter(({ server }) => server.isRunning());
  }

  /** Assigns a new topic to the standalone broker, or to the broker that the cluster leader would choose. */
  assignTopic(record: TopicRecord): void {
    if (this.#options.standalone) {
      this.at(0).broker.load(record);
    } else if (record.owner === undefined) {
      this.#assign(record, this.#findLeastLoaded());
    } else if (record.secondOwner === undefined) {
      record.secondOwner = this.#findLeastLoaded(record.owner);
      this.#scheduleLoad(record, "secondOwner", this.#options.loadMs + loadRetryMs);
    }
  }

  /** Finds a running broker that has the topic loaded. If several brokers have it loaded, prefers the topic's owner. */
  findServedTopic({ name, owner }: TopicRecord): ServedTopic | undefined {
    const holders = this.running().filter(({ broker }) => broker.loadedTopics.has(name));
    const { broker } = holders.find((node) => node.broker.index === owner) ?? holders[0] ?? {};
    const topic = broker?.loadedTopics.get(name);
    return broker && topic && !topic.draining ? { topic, broker: broker.index } : undefined;
  }

  async move(record: TopicRecord, nextOwner: number | undefined): Promise<void> {
    record.isMoving = true;
    for (const topic of this.all.flatMap(({ broker }) => broker.loadedTopics.get(record.name) ?? [])) {
      topic.draining = true;
    }
    // In steps, so that a client in the same process meets the draining topic even if the event loop is slow.
    for (let ms = 0; ms < this.drainMs; ms += drainStepMs) {
      await sleep(drainStepMs);
    }
    // Also unload the topic from brokers that started while it was draining. Otherwise, the next owner would not
    // receive the log.
    for (const { broker } of this.all) {
      broker.unload(record.name);
    }
    record.isMoving = false;
    record.secondOwner = undefined;
    this.#assign(record, nextOwner);
  }

  /** Moves a topic to another broker. It loses its owner if the others are drained, or the leader has not ranked them. */
  unload(record: TopicRecord): Promise<void> {
    const hasOthers = this.running().some(({ broker }) => broker.index !== record.owner);
    const nextOwner = hasOthers ? this.#findLeastLoaded(record.owner) : record.owner;
    const canMove = record.reliable || !hasFeature(this.#options.version, "oldRouting");
    return this.move(record, canMove && this.membership.hasRanking() ? nextOwner : undefined);
  }

  /** Unloads a topic from every broker that serves it, without assigning another owner. */
  remove(record: TopicRecord): void {
    const { standalone, version, loadMs, dispatch } = this.#options;
    if (!standalone && !hasFeature(version, "oldRouting")) {
      this.#metadata.deletingTopics.add(record.name);
      dispatch.timers.schedule(loadMs, () => this.#metadata.deletingTopics.delete(record.name));
    }
    record.owner = undefined;
    record.secondOwner = undefined;
    for (const { broker } of this.all) {
      if (broker.loadedTopics.get(record.name)?.record === record) {
        broker.unload(record.name, "deleted");
      }
    }
  }

  async kill(index: number): Promise<void> {
    const node = this.at(index);
    node.killCount++;
    node.lifetime.abort();
    node.lifetime = new AbortController();
    await Promise.all(serversOf(node).map((server) => server.stop()));
    unloadAbruptly(node.broker);
    node.broker.staleLogs.clear();
    node.broker.staleProducers.clear();
    node.broker.metrics?.reset();
    this.#scheduleFailover(node);
  }

  async restart(index: number): Promise<void> {
    const node = this.at(index);
    if (node.server.isListening()) {
      await this.kill(index);
    }
    node.cancelFailover?.();
    await Promise.all(serversOf(node).map((server) => server.start()));
    const { standalone, version } = this.#options;
    for (const record of this.#metadata.topics.values()) {
      if (isAssignedTo(record, index) || (standalone && hasFeature(version, "servesAfterRestart"))) {
        node.broker.load(record);
      }
    }
  }

  suspend(index: number): void {
    const node = this.at(index);
    if (node.server.isRunning()) {
      for (const server of serversOf(node)) {
        server.suspend();
      }
      this.#scheduleFailover(node);
    }
  }

  resume(index: number): void {
    const node = this.at(index);
    if (node.server.isListening()) {
      node.cancelFailover?.();
      for (const server of serversOf(node)) {
        server.resume();
      }
      for (const record of this.#metadata.topics.values()) {
        if (isAssignedTo(record, index)) {
          node.broker.load(record);
        }
      }
    }
  }

  #scheduleFailover(node: BrokerNode): void {
    const { standalone, failoverMs, dispatch } = this.#options;
    const { index } = node.broker;
    if (standalone) {
      return;
    }
    this.membership.onStopped(index);
    node.cancelFailover?.();
    node.cancelFailover = dispatch.timers.schedule(failoverMs, () => {
      // A suspended broker still has its topics loaded.
      unloadAbruptly(node.broker);
      for (const record of this.#metadata.topics.values()) {
        if (record.owner === index) {
          this.#assign(record, this.#findLeastLoaded(index) ?? index);
        }
        if (record.secondOwner === index) {
          record.secondOwner = this.#findLeastLoaded(index) ?? index;
          this.#scheduleLoad(record, "secondOwner", this.#options.loadMs);
        }
      }
    });
  }

  /** Returns the index of the running broker with the fewest topics. */
  #findLeastLoaded(excludedIndex?: number): number | undefined {
    const records = [...this.#metadata.topics.values()];
    return this.running()
      .map(({ broker: { index } }) => ({ index, topics: records.filter(({ owner }) => owner === index).length }))
      .filter(({ index }) => index !== excludedIndex && !this.drained.has(index))
      .sort((a, b) => a.topics - b.topics)[0]?.index;
  }

  #assign(record: TopicRecord, index: number | undefined): void {
    record.owner = index;
    this.#scheduleLoad(record, "owner", this.#options.loadMs);
  }

  #scheduleLoad(record: TopicRecord, role: "owner" | "secondOwner", delayMs: number): void {
    this.#options.dispatch.timers.schedule(delayMs, () => {
      const index = record[role];
      const node = index === undefined ? undefined : this.all[index];
      if (node?.server.isRunning()) {
        node.broker.load(record);
      }
    });
  }
}

function unloadAbruptly(broker: Broker): void {
  for (const name of [...broker.loadedTopics.keys()]) {
    broker.unload(name, "killed");
  }
}
