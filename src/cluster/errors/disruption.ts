import { detailsOf } from "../../lib/error-details.ts";
import { CallFailure, type FailureKind } from "../../transport/call-failure.ts";
import { findCause } from "../../transport/error-causes.ts";
import { Canceled, DeadlineExceeded, NotFound, Unavailable } from "../../wire/code.ts";

/**
 * - `"lost-broker"`: the call got no response from its broker, which may have crashed, hung or restarted.
 * - `"move"`: the broker has responded that it does not serve the topic, or not yet.
 */
export type Disruption = "lost-broker" | "move";

/** A reset counts, because that is how a proxy ends an open stream of a dead broker. */
const noResponseKinds: readonly FailureKind[] = ["unreachable", "silent", "lost", "reset", "deadline"];
/** The statuses with which a proxy or a server's timeout ends a call that the broker has not handled. */
const noResponseStatuses: readonly (number | undefined)[] = [Canceled, DeadlineExceeded, Unavailable];
/** Brokers use UNAVAILABLE only for a move, a deletion or a missing namespace. Any other text comes from a proxy. */
const movePattern = /metadata was created|served by (another|this) broker|being deleted/i;
const missingNamespacePattern = /find the namespace/i;

/**
 * Decides what a failure says about its broker, for every transport and proxy. `reason` is a `CallFailure`, or an error
 * that one has caused. Returns `undefined` for a failure that says nothing about it, such as a denied permission.
 */
export function classifyDisruption(reason: unknown): Disruption | undefined {
  const failure = findCause(reason, (cause) => cause instanceof CallFailure) as CallFailure | undefined;
  if (!failure) {
    return undefined;
  }
  const { kind, status, message } = failure;
  if (kind !== "status") {
    return noResponseKinds.includes(kind) ? "lost-broker" : kind === "refused" ? "move" : undefined;
  }
  if (status === NotFound || movePattern.test(message)) {
    return "move";
  }
  return noResponseStatuses.includes(status) && !missingNamespacePattern.test(message) ? "lost-broker" : undefined;
}

export function isBrokerLost(reason: unknown): boolean {
  return classifyDisruption(reason) === "lost-broker";
}

/** Whether the cluster responds, but the owner of a topic does not, and no wrong address can explain that. */
export function isOwnerDown(reason: unknown): boolean {
  return isBrokerLost(reason) && findCause(reason, (cause) => detailsOf(cause).isOwnerDown === true) !== undefined;
}
