// Finds the cursors that a failover before a producer's start may have left ahead of the log. `CursorRepair` then looks
// for proof around the first send. On a healthy topic, every subscription is loaded, which ends the search.

import { ownerInvokerOf } from "../../admin/owner-invoker.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import { optionalTimeoutMs } from "../../cluster/operations/optional-query.ts";
import { listedNameOf } from "../../cluster/operations/topic-admin.ts";
import type { Arrival } from "../../cluster/routing/failovers.ts";
import { now } from "../../lib/time.ts";
import { timeLimit } from "../../lib/timeout.ts";
import { sleep } from "../../lib/timers.ts";
import {
  attemptCheck,
  type CursorCalls,
  createCursorCalls,
  findExportAtEnd,
  isRecent,
} from "../../provisioning/cursors/cursor-calls.ts";
import { seekToCut } from "../../provisioning/cursors/cut-log.ts";
import { ensureSubscriptions } from "../../provisioning/ensure-subscriptions.ts";
import { selectSubscriptions } from "../../provisioning/load-subscriptions.ts";
import { findStoredType } from "../../provisioning/stored-type.ts";
import type { ResolvedProducerOptions } from "../options.ts";
import { filterAsync } from "./cursor-proofs.ts";
import { maxLoadMs } from "./new-owner.ts";

/** The number of subscriptions that a starting producer asks about. If all of them are loaded, it suspects no others. */
const maxProbes = 16;
/** Producers that start together make their first sends well within this time. */
const firstSendWaitMs = 1_000;
const pollMs = 50;

/** What a setup has found out about the subscriptions of a topic or partition while it created the producer. */
interface Findings {
  /** The names that the owner lists, if the client may ask. */
  readonly stored: readonly string[] | undefined;
  readonly loaded: readonly string[];
}

/** Records the suspects in `arrival`. Call it before the setup loads any subscription. Never rejects. */
export async function noteSuspects(
  cluster: Cluster,
  arrival: Arrival,
  { stored, loaded }: Findings,
  options: ResolvedProducerOptions,
  signal: AbortSignal,
): Promise<void> {
  const { admin, subscriptions: listed = [], failoverHoldMs } = options;
  const { owner, kind } = arrival;
  const calls = createCursorCalls(cluster, owner.topic, ownerInvokerOf(admin), signal);
  const { names, loadable } = selectSubscriptions({ listed, stored });
  // Without the list, only the `admin` option can find out more.
  const existing = loadable.filter((name) => stored?.includes(name) ?? admin !== undefined);
  const others = existing.filter((name) => !loaded.some((known) => listedNameOf(known) === name));
  const loadStates = await Promise.all(others.slice(0, maxProbes).map((name) => calls.isLoaded(name).catch(() => {})));
  if (!loadStates.includes(false)) {
    const areAllLoaded = stored && loadable.length === names.length && others.every((_, i) => loadStates[i]);
    if (areAllLoaded && kind === "first") {
      arrival.loaded ??= "all";
    }
    return;
  }
  const exported = await attemptCheck(() => findExportAtEnd(calls), signal);
  if (!exported) {
    return;
  }
  arrival.suspects = others.filter((_, i) => !loadStates[i]);
  // A consumer does not check the cursor of a loaded subscription. A recent export, however, is that of a handover.
  if (failoverHoldMs > 0 && !isRecent(exported)) {
    await postponeListedSuspects(cluster, arrival, options, signal);
  }
}

async function postponeListedSuspects(
  cluster: Cluster,
  arrival: Arrival,
  options: ResolvedProducerOptions,
  signal: AbortSignal,
): Promise<void> {
  const { owner, suspects = [] } = arrival;
  const listed = suspects.filter((name) => options.subscriptions?.some((spec) => spec.name === name));
  // A missing subscription cannot wait, because other producers may send first.
  const existing = await filterAsync(listed, async (name) => {
    const type = await findStoredType(cluster, owner, name, { timeoutMs: optionalTimeoutMs(), signal });
    return type !== undefined && type !== "missing";
  });
  if (existing.length > 0) {
    arrival.postponed = existing;
    cluster.brokers.keepOpenUntil(loadUnlessSending(cluster, arrival, options));
  }
}

/** Repairs and loads the postponed subscriptions if no send does, because other clients may send too. Never rejects. */
async function loadUnlessSending(
  cluster: Cluster,
  arrival: Arrival,
  { admin, subscriptions: listed = [] }: ResolvedProducerOptions,
): Promise<void> {
  const { topic } = arrival.owner;
  const { signal, end } = timeLimit(maxLoadMs, cluster.closed);
  // An arrival holds only plain data, so it cannot signal the first send.
  for (const dueAt = now() + firstSendWaitMs; arrival.postponed && now() < dueAt && !signal.aborted;) {
    await sleep(pollMs, signal);
  }
  const cursorCalls = createCursorCalls(cluster, topic, ownerInvokerOf(admin), signal);
  const calls: CursorCalls = {
    ...cursorCalls,
    // A send that starts meanwhile takes over.
    isLoaded: async (name) => (await cursorCalls.isLoaded(name)) || !arrival.postponed,
  };
  const specs = listed.filter(({ name }) => arrival.postponed?.includes(name));
  await Promise.all(specs.map(({ name }) => attemptCheck(() => seekToCut(calls, name), signal)));
  await ensureSubscriptions(cluster, [topic], specs, { isNew: () => false, signal }).catch(() => {});
  end();
}
