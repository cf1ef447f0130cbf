import type { Cluster } from "../../cluster/cluster.ts";
import { queryOwner } from "../../cluster/operations/admin-query.ts";
import { fetchSubscriptionRecord } from "../../cluster/operations/topic-admin.ts";
import { unlessAborted } from "../../lib/abort.ts";
import { shellCommand } from "../../lib/shell-command.ts";
import type { ResolvedSubscribeOptions } from "../options.ts";
import { deleteSubscription, deletionFeature } from "./delete-subscription.ts";

/** Implements `SubscribeOptions.temporary`: deletes the subscription from partitions where it did not exist before. */
export class TemporarySubscription {
  readonly #cluster: Cluster;
  readonly #options: ResolvedSubscribeOptions;
  readonly #created: { topic: string }[] = [];
  /** The reason the subscription must be kept in at least one partition, if any. */
  #reasonToKeep: string | undefined;

  constructor(cluster: Cluster, options: ResolvedSubscribeOptions) {
    this.#cluster = cluster;
    this.#options = options;
  }

  /** Marks a partition for cleanup unless the subscription already exists. Call before subscribing. Never rejects. */
  async claim(partition: string, signal: AbortSignal): Promise<void> {
    try {
      if (await this.#exists(partition, signal)) {
        this.#reasonToKeep = 'it already existed, and "temporary" deletes only newly created subscriptions';
      } else {
        this.#created.push({ topic: partition });
      }
    } catch (error) {
      if (!signal.aborted) {
        this.#reasonToKeep = (error as Error).message;
      }
    }
  }

  /** Marks a newly added partition for cleanup, if this client created the subscription in all other partitions. */
  claimAdded(partition: string): void {
    if (this.#reasonToKeep === undefined) {
      this.#created.push({ topic: partition });
    }
  }

  async delete(): Promise<void> {
    const { topic, subscription } = this.#options;
    const failure =
      this.#created.length > 0 ? await deleteSubscription(this.#cluster, this.#options, this.#created) : undefined;
    const reason = failure?.message ?? this.#reasonToKeep;
    if (reason !== undefined) {
      const fix = `delete it with \`${shellCommand("danube-js subscriptions unsubscribe", [topic, subscription])}\``;
      this.#cluster.events.warn("SUBSCRIPTION_LEFT", `temporary subscription was not deleted (${reason}); ${fix}`);
    }
  }

  async #exists(partition: string, signal: AbortSignal): Promise<boolean> {
    const { subscription, admin } = this.#options;
    if (admin) {
      return unlessAborted(admin.subscriptions.exists(partition, subscription), signal);
    }
    const { hasPolicy, isListed } = await queryOwner(this.#cluster, deletionFeature, partition, signal, (query) =>
      fetchSubscriptionRecord(query, partition, subscription),
    );
    return hasPolicy || isListed === true;
  }
}
