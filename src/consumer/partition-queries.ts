import type { Cluster } from "../cluster/cluster.ts";
import type { Owner } from "../cluster/routing/ownership.ts";
import type { CursorCalls } from "../provisioning/cursors/cursor-calls.ts";
import type { CursorAccess, StallAccess } from "./partition/interfaces.ts";
import type { SubscriptionAdmin } from "./subscription-admin.ts";

/** The subscription that a partition belongs to. */
interface QueryHost {
  readonly context: { readonly cluster: Cluster; readonly stallTurns: StallAccess["turns"] };
  readonly admin: SubscriptionAdmin;
  isReading(): boolean;
  missingAt(): number;
}

/**
 * What a session asks about one topic or partition, to repair its cursor and to find a stall. A class, because
 * applications may have thousands of sessions.
 */
export class PartitionQueries implements CursorAccess, StallAccess {
  readonly #host: QueryHost;
  readonly #topicName: string;

  constructor(host: QueryHost, topicName: string) {
    this.#host = host;
    this.#topicName = topicName;
  }

  get turns(): StallAccess["turns"] {
    return this.#host.context.stallTurns;
  }

  calls(signal: AbortSignal): CursorCalls {
    return this.#host.admin.cursorCalls(this.#topicName, signal);
  }

  maxTenureMs(owner: Owner): number {
    return this.#host.context.cluster.maxTenureMs(owner);
  }

  missingAt(): number {
    return this.#host.missingAt();
  }

  isReading(): boolean {
    return this.#host.isReading();
  }
}
