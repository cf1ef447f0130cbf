// Restarts the delivery of a partition whose broker cannot read its log, as after a move and a restart of the new owner.

import { setTimeout as sleep } from "node:timers/promises";
import type { Danube } from "@danube-messaging/client";
import { connectAdmin } from "@danube-messaging/client/admin";
import { brokers, token } from "./config.ts";
import { logError } from "./lifecycle.ts";

const checkIntervalMs = 5_000;
/** Each unload interrupts the partition's other subscriptions, so one that has not helped is not repeated sooner. */
const unloadIntervalMs = 60_000;

/** Runs until `signal` aborts, and never rejects. The client reports such a stall, but does not move topics itself. */
export async function unloadStalledPartitions(danube: Danube, signal: AbortSignal): Promise<void> {
  const admin = connectAdmin({ url: brokers, token });
  const recentlyUnloaded = new Set<string>();

  /** The next owner reads the backlog from shared storage. Without that storage, brokers refuse, so nothing is lost. */
  async function unload(name: string): Promise<void> {
    recentlyUnloaded.add(name);
    console.warn(`unloading the stalled partition ${name}`);
    await admin.topics.unload(name).catch((error) => logError(`${name} was not unloaded`, error));
    await sleep(unloadIntervalMs, undefined, { ref: false });
    recentlyUnloaded.delete(name);
  }

  while (!signal.aborted) {
    for (const { topic, partition, causes } of danube.status().stalls) {
      const name = partition === undefined ? topic : `${topic}-part-${partition}`;
      // Only this cause: with "blocked-dispatcher", an unload hangs the broker. The next message ends that state.
      if (causes?.includes("unreadable-log") && !recentlyUnloaded.has(name)) void unload(name);
    }
    await sleep(checkIntervalMs, undefined, { ref: false });
  }
  await admin.close();
}
