import type { Actor, Stage } from "./stage.ts";

export const sampleMs = 1_000;

/** Samples the health of every process, like a readiness probe, and the stalls that broker bugs are causing. */
export async function monitor(stage: Stage): Promise<never> {
  for (;;) {
    await stage.sim.sleep(sampleMs);
    sampleBugStalls(stage);
    for (const actor of stage.actors) {
      const { record, application, danube } = actor;
      if (record.runningAt !== undefined && record.stoppedAt === undefined && application.state === "running") {
        const missed = danube.status().subscriptions.reduce((sum, status) => sum + status.missed, 0);
        record.samples.push({ at: stage.sim.now(), isCutOff: isCutOff(stage, actor), missed, ...danube.health() });
      }
    }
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
