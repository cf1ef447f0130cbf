import { scriptTopic, topic } from "./messages.ts";
import type { Actor, Stage } from "./stage.ts";

export const sampleMs = 1_000;
export const callSampleMs = 10;

/** Samples the health of every process, like a readiness probe, and the stalls that broker bugs are causing. */
export async function monitor(stage: Stage): Promise<never> {
  for (;;) {
    await stage.sim.sleep(sampleMs);
    sampleBugStalls(stage);
    sampleOwners(stage);
    sampleSplitPartitions(stage);
    for (const actor of stage.actors) {
      const { record, application, danube } = actor;
      if (record.runningAt !== undefined && record.stoppedAt === undefined && application.state === "running") {
        const missed = danube.status().subscriptions.reduce((sum, status) => sum + status.missed, 0);
        record.samples.push({ at: stage.sim.now(), isCutOff: isCutOff(stage, actor), missed, ...danube.health() });
      }
    }
  }
}

/**
 * Records when the brokers receive Subscribe calls. From Danube 0.17, such a call disconnects its consumer until the next
 * stream opens. That takes only a round trip, so the samples are frequent, and limited to the scenarios that need them.
 */
export async function monitorSubscribeCalls({ sim, cluster, history, scenario }: Stage): Promise<void> {
  const isNeeded =
    scenario.topic.dispatch === "non-reliable" &&
    scenario.cluster.generation !== "0.15" &&
    scenario.services.some(({ type }) => type === "key-shared");
  for (let previous = 0; isNeeded; await sim.sleep(callSampleMs)) {
    const count = cluster.calls("Subscribe");
    if (count > previous) {
      history.subscribeCalls.push(sim.now());
    }
    previous = count;
  }
}

function isCutOff({ cluster, unreachable }: Stage, { application, danube }: Actor): boolean {
  const isUnreachable = (topic: string, url = "") =>
    cluster.urls.length > 1
      ? unreachable.has(cluster.urls.indexOf(url))
      : // One URL may be that of a proxy.
        unreachable.has(cluster.topics().find((state) => state.topic === topic)?.owner ?? 0);
  return danube
    .status()
    .subscriptions.flatMap(({ partitions }) => partitions)
    .some(
      ({ state, topic, url }) =>
        state === "recovering" ||
        (state === "attached" && ((unreachable.size > 0 && isUnreachable(topic, url)) || application.link.isHung())),
    );
}

/** Skips the topics that clients create, because a broker bug can assign those twice. */
function sampleOwners({ sim, cluster, history, scenario }: Stage): void {
  const added = history.growths.map(({ partition }) => partition);
  const states = cluster.topics().filter((state) => state.topic.startsWith(topic) && !added.includes(state.topic));
  for (const { topic: partition, owner, servedBy } of scenario.cluster.brokers > 1 ? states : []) {
    const broker = servedBy.find((index) => index !== owner);
    if (broker !== undefined && !history.wrongOwners.has(partition)) {
      history.wrongOwners.set(partition, { broker, at: sim.now() });
    }
  }
}

export function sampleSplitPartitions({ cluster, history }: Stage): void {
  for (const { topic: partition, servedBy } of cluster.topics()) {
    if (partition.startsWith(scriptTopic) && servedBy.length > 1) {
      history.splitPartitions.add(partition);
    }
  }
}

export function sampleBugStalls({ sim, cluster, history }: Stage): void {
  const now = sim.now();
  for (const stall of cluster.stalls()) {
    const ongoing = history.bugStalls.findLast(
      ({ bug, topic, subscription, to }) =>
        bug === stall.bug && topic === stall.topic && subscription === stall.subscription && now - to < 2 * sampleMs,
    );
    if (ongoing) {
      ongoing.to = now;
    } else {
      history.bugStalls.push({ ...stall, from: now, to: now });
    }
  }
}
