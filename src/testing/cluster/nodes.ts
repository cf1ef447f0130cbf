import { sleep } from "../../lib/timers.ts";
import type { Broker } from "../broker.ts";
import type { RequestHandler } from "../http2/exchange.ts";
import type { Server } from "../server/tcp-server.ts";
import type { ClusterObserver } from "../state/fault-effects.ts";
import type { ClusterMetadata, TopicRecord } from "../state/metadata.ts";
import type { ClusterOptions } from "../state/options.ts";
import { dropUnexported, exportLog } from "../topics/rewind-log.ts";
import type { ServedTopic } from "./cluster-topics.ts";

const drainStepMs = 4;

/** A broker together with its server and lifecycle state. */
export interface BrokerNode {
  readonly broker: Broker;
  readonly server: Server;
  readonly handler: RequestHandler;
  killCount: number;
  /** Aborted when the broker is killed, and then replaced. */
  lifetime: AbortController;
  cancelFailover: (() => void) | undefined;
}

/** The brokers of a cluster: their failures, and the assignment of topics to them. */
export class BrokerNodes {
  readonly all: BrokerNode[] = [];
  /** Indexes of the drained brokers, which are not assigned any topics. */
  readonly drained: Set<number> = new Set();
  /** How long a topic rejects messages before it is unloaded. A real broker takes about a second for 40 MB. */
  drainMs = 20;
  readonly #metadata: ClusterMetadata;
  readonly #options: ClusterOptions;
  readonly #observer: ClusterObserver | undefined;

  constructor(metadata: ClusterMetadata, options: ClusterOptions, observer: ClusterObserver | undefined) {
    this.#metadata = metadata;
    this.#options = options;
    this.#observer = observer;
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
    } else {
      this.#assign(record, this.#findLeastLoaded());
    }
  }

  /** Finds the running broker that has the topic loaded. */
  findServedTopic({ name }: TopicRecord): ServedTopic | undefined {
    const broker = this.running().find((node) => node.broker.loadedTopics.has(name))?.broker;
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
    this.#assign(record, nextOwner);
  }

  /** Moves a topic to another broker. It loses its owner if the others are drained. */
  unload(record: TopicRecord): Promise<void> {
    const hasOthers = this.running().some(({ broker }) => broker.index !== record.owner);
    const nextOwner = hasOthers ? this.#findLeastLoaded(record.owner) : record.owner;
    return this.move(record, nextOwner);
  }

  /** Unloads a deleted topic, without assigning another owner. */
  remove(record: TopicRecord): void {
    const { standalone, loadMs, dispatch } = this.#options;
    if (!standalone) {
      this.#metadata.deletingTopics.add(record.name);
      dispatch.timers.schedule(loadMs, () => this.#metadata.deletingTopics.delete(record.name));
    }
    record.owner = undefined;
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
    await node.server.stop();
    unloadAbruptly(node.broker);
    node.broker.staleLogs.clear();
    this.#scheduleFailover(node);
  }

  async restart(index: number): Promise<void> {
    const node = this.at(index);
    if (node.server.isListening()) {
      await this.kill(index);
    }
    node.cancelFailover?.();
    await node.server.start();
    for (const record of this.#metadata.topics.values()) {
      if (record.owner === index || this.#options.standalone) {
        if (this.#options.dispatch.faults.has("restart-loses-log")) {
          dropUnexported(record, "restart-loses-log", this.#observer);
        }
        node.broker.load(record);
      }
    }
  }

  suspend(index: number): void {
    const node = this.at(index);
    if (node.server.isRunning()) {
      node.server.suspend();
      this.#scheduleFailover(node);
    }
  }

  resume(index: number): void {
    const node = this.at(index);
    if (node.server.isListening()) {
      node.cancelFailover?.();
      node.server.resume();
      for (const record of this.#metadata.topics.values()) {
        if (record.owner === index) {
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
    node.cancelFailover?.();
    node.cancelFailover = dispatch.timers.schedule(failoverMs, () => {
      // A suspended broker still has its topics loaded.
      unloadAbruptly(node.broker);
      for (const record of this.#metadata.topics.values()) {
        if (record.owner === index) {
          const nextOwner = this.#findLeastLoaded(index) ?? index;
          if (nextOwner !== index && dispatch.faults.has("killed-broker-loses-log")) {
            dropUnexported(record, "killed-broker-loses-log", this.#observer);
          } else if (nextOwner !== index && record.log) {
            exportLog(record);
          }
          this.#assign(record, nextOwner);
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
    this.#options.dispatch.timers.schedule(this.#options.loadMs, () => {
      const node = record.owner === undefined ? undefined : this.all[record.owner];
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
