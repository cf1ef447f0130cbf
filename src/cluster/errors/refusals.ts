import { isDanubeError } from "../../errors.ts";
import { setBounded } from "../../lib/bounded-collections.ts";
import { now } from "../../lib/time.ts";
import { isStatusFailure } from "../../transport/call-failure.ts";
import { PermissionDenied, Unimplemented } from "../../wire/code.ts";
import type { RpcMethod } from "../../wire/rpc.ts";
import { withoutPartition } from "../names/topic-name.ts";

type Call = Pick<RpcMethod, "name">;

/** An operator may grant the permission at any time. This expires just before a check that runs once a minute. */
const refusalTtlMs = 55_000;
/** An eviction costs one more refused call. */
const maxRefusals = 4_096;

/** Remembers which optional calls a broker or a proxy has refused, so that they are not repeated for every message. */
export class Refusals {
  readonly #expiries = new Map<string, number>();

  /** Whether the call has recently been refused for the topic, or for one of its partitions. */
  has(topicName: string, call: Call): boolean {
    return this.#expiries.size > 0 && now() < (this.#expiries.get(keyOf(topicName, call)) ?? 0);
  }

  /** Ignores any other failure. That includes a rejected token, which says nothing about the next one. */
  record(topicName: string, call: Call, reason: unknown): void {
    const isRefused = isStatusFailure(reason)
      ? reason.status === PermissionDenied || reason.status === Unimplemented
      : isDanubeError(reason) && (reason.code === "PERMISSION_DENIED" || reason.code === "UNSUPPORTED");
    if (isRefused) {
      setBounded(this.#expiries, keyOf(topicName, call), now() + refusalTtlMs, maxRefusals);
    }
  }
}

/** Permissions are granted by topic, and a proxy allows single calls. */
function keyOf(topicName: string, { name }: Call): string {
  return `${name} ${withoutPartition(topicName)}`;
}
