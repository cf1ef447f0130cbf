import { ownerInvokerOf } from "../admin/owner-invoker.ts";
import type { Cluster } from "../cluster/cluster.ts";
import type { Owner } from "../cluster/routing/ownership.ts";
import { type CursorCalls, createCursorCalls } from "../provisioning/cursors/cursor-calls.ts";
import { defaultWindow } from "../wire/window.ts";
import type { ResolvedSubscribeOptions } from "./options.ts";
import type { CursorAccess, StallAccess } from "./partition/interfaces.ts";
import { createWindowCalls } from "./window/window-calls.ts";

/** The subscription that a partition belongs to. */
interface QueryHost {
  readonly context: { readonly cluster: Cluster; readonly stallTurns: StallAccess["turns"] };
  readonly options: ResolvedSubscribeOptions;
  readonly stallQueries: StallAccess["shared"];
  isReading(): boolean;
  missingAt(): number;
}

/**
 * What a session asks about one topic or partition, to repair its cursor and to find a stall. It uses the `admin` option
 * if that is set, and otherwise the messaging connection. A class, because applications may have thousands of sessions.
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

  get shared(): StallAccess["shared"] {
    return this.#host.stallQueries;
  }

  calls(signal: AbortSignal): CursorCalls {
    const { context, options } = this.#host;
    return createCursorCalls(context.cluster, this.#topicName, ownerInvokerOf(options.admin), signal);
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

  async readWindow(signal: AbortSignal): Promise<number | undefined> {
    const { context, options } = this.#host;
    const window = await createWindowCalls(context.cluster, this.#topicName, options).read(signal);
    return window && (window.stored ?? defaultWindow);
  }
}
