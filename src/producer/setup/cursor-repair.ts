// A workaround for `cursor-is-stored-late`. After a failover, stored cursors can be ahead of the new log, and their
// subscriptions then skip new messages. A running consumer repairs its own. One that starts later cannot tell such a
// cursor from one that is up to date, so the producer does it for that consumer.

import { ownerInvokerOf } from "../../admin/owner-invoker.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import type { Arrival } from "../../cluster/routing/failovers.ts";
import {
  attemptCheck,
  type CursorCalls,
  createCursorCalls,
  type ExportedLog,
  isRecent,
  seekCommand,
} from "../../provisioning/cursors/cursor-calls.ts";
import type { ResolvedProducerOptions } from "../options.ts";
import {
  findIdle,
  hasUnexported,
  type IdleSubscriptions,
  repairAfterSending,
  repairBeforeSending,
} from "./cursor-proofs.ts";

export type RepairOptions = Pick<ResolvedProducerOptions, "admin" | "subscriptions">;

/** Repairs the cursors of a reliable topic or partition on one new owner. No method rejects. */
export class CursorRepair {
  readonly #cluster: Cluster;
  readonly #arrival: Arrival;
  readonly #options: RepairOptions;
  #exported: ExportedLog | undefined;
  /** The subscriptions whose cursors may still be ahead. */
  #suspects: readonly string[];
  #idle: IdleSubscriptions | undefined;
  /** Whether the producer could not check a log that may lack its messages. */
  #isUnchecked = false;

  constructor(cluster: Cluster, arrival: Arrival, options: RepairOptions) {
    this.#cluster = cluster;
    this.#arrival = arrival;
    this.#options = options;
    this.#suspects = arrival.unattended ?? [];
  }

  /** Call after a change of owner, before the subscriptions are loaded, because a seek unloads them. */
  async beforeLoading(names: readonly string[], signal: AbortSignal): Promise<void> {
    const arrival = this.#arrival;
    const calls = this.#createCalls(signal);
    const isListed = (name: string) => this.#options.subscriptions?.some((spec) => spec.name === name) === true;
    this.#exported = names.length > 0 ? await attemptCheck(calls.exported, signal) : undefined;
    const isExported = hasUnexported(arrival, this.#exported) === false;
    if (names.length === 0 || (isExported && isRecent(this.#exported))) {
      return;
    }
    // Even if this producer's messages have survived, later ones of other producers may be lost.
    const repair = () => repairBeforeSending(calls, arrival, this.#exported, names, isListed);
    const moved = isExported ? [] : await attemptCheck(repair, signal);
    this.#isUnchecked = !moved && arrival.isOwnerLost;
    this.#suspects = names.filter((name) => !moved?.includes(name));
  }

  /**
   * Call directly before the first send. Resolves with whether `afterSending` is needed.
   *
   * @param unattended The subscriptions that no consumer has loaded on the new owner.
   */
  async beforeSending(unattended: readonly string[], signal: AbortSignal): Promise<boolean> {
    const calls = this.#createCalls(signal);
    if (this.#isUnchecked && unattended.length > 0) {
      // A new owner exports what it has restored from the write buffer.
      const exported = await attemptCheck(calls.exported, signal);
      if (exported && hasUnexported(this.#arrival, exported)) {
        this.#report(unattended, exported.end);
      }
    }
    this.#idle = await attemptCheck(() => findIdle(calls, this.#exported, this.#suspects), signal);
    return this.#idle !== undefined;
  }

  /** Call after an acknowledgement. Resolves with the subscriptions that must be loaded again. */
  async afterSending(signal: AbortSignal): Promise<string[]> {
    const repair = () => repairAfterSending(this.#createCalls(signal), this.#idle as IdleSubscriptions);
    const { moved = [], skipping = [], start = 0 } = (await attemptCheck(repair, signal)) ?? {};
    this.#report(skipping, start);
    return moved;
  }

  #report(names: readonly string[], start: number): void {
    const { topic } = this.#arrival.owner;
    for (const name of names) {
      const problem = `subscription ${name} on ${topic} may skip new messages: its broker failed, and its cursor may be ahead of the new log`;
      const fix = `run \`${seekCommand(topic, name, start)}\` before its consumers start`;
      this.#cluster.events.warn("BACKLOG_SUSPECT", `${problem}; ${fix}`);
    }
  }

  #createCalls(signal: AbortSignal): CursorCalls {
    const { topic } = this.#arrival.owner;
    return createCursorCalls(this.#cluster, topic, ownerInvokerOf(this.#options.admin, topic), signal);
  }
}
