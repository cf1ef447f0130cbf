import { topic } from "./messages.ts";
import { Publisher, plainPublisher } from "./publisher.ts";
import type { ScenarioEvent } from "./scenario.ts";
import type { Service } from "./service.ts";
import type { Stage } from "./stage.ts";

/** The pause between the repetitions of an event. */
const repeatAfterMs = { deploy: 3_000, restart: 12_000, reset: 700 };

/** Carries out an event, and resolves when it is over. */
export async function applyEvent(stage: Stage, services: readonly Service[], event: ScenarioEvent): Promise<void> {
  const { sim, cluster } = stage;
  const forMs = "forS" in event ? 1_000 * event.forS : 0;
  const endAfterDelay = (end: (() => void) | undefined) => sim.sleep(forMs).then(end);
  const repeat = async (times: number, pauseMs: number, action: () => unknown) => {
    for (let i = 0; i < times; i++) {
      await action();
      await sim.sleep(pauseMs);
    }
  };

  switch (event.kind) {
    case "deploy": {
      const service = pick(services, event.service);
      return repeat(event.times, repeatAfterMs.deploy, () =>
        service.deploy(event.overlapMs, 1_000 * event.stopTimeoutS),
      );
    }
    case "grow":
      return grow(stage);
    case "move":
      return move(stage, pick(stage.partitions(), event.partition), event.drainMs);
    case "kill-broker":
      return repeat(event.times, repeatAfterMs.restart, () =>
        failOwner(stage, event.partition, forMs, cluster.kill, cluster.restart),
      );
    case "suspend-broker":
      return failOwner(stage, event.partition, forMs, cluster.suspend, cluster.resume);
    case "block-sends":
      return endAfterDelay(
        cluster.fault({ rpc: "SendMessage", delayMs: 1_000_000_000, times: Number.POSITIVE_INFINITY }),
      );
    case "drain-topic": {
      // As when a topic moves: a call loses its response, and its retries are rejected.
      const endDrop = cluster.fault({ rpc: "SendMessage", drop: "response" });
      await sim.sleep(200);
      endDrop();
      const message = `topic ${topic} is not served by this broker any more, look it up again`;
      return endAfterDelay(cluster.fault({ rpc: "SendMessage", code: 14, message, times: Number.POSITIVE_INFINITY }));
    }
    case "crash-replica":
      return pick(services, event.service).crash(forMs);
    case "pause-process":
      return stage.pause(pick([...stage.actors], event.process), forMs);
    case "hang-link":
      return endAfterDelay(pick([...stage.actors], event.process).application.link.hang());
    case "reset-link": {
      const { link } = pick([...stage.actors], event.process).application;
      return repeat(event.times, repeatAfterMs.reset, () => link.reset());
    }
    case "drop-link": {
      const { application, record } = pick([...stage.actors], event.process);
      record.linkDroppedAt = sim.now();
      return application.link.drop();
    }
    case "token-outage":
      return endAfterDelay(stage.tokens?.fail(event.outage));
  }
}

function pick<T>(choices: readonly T[], index: number): T {
  return choices[index % choices.length] as T;
}

async function grow(stage: Stage): Promise<void> {
  const { sim, history, scenario } = stage;
  if (scenario.topic.partitions === 0 || history.growths.length > 0) {
    return;
  }
  const added = scenario.topic.partitions;
  const growth = { partition: `${topic}-part-${added}`, from: sim.now(), to: Number.POSITIVE_INFINITY };
  history.growths.push(growth);
  const spec = { ...plainPublisher, listsSubscriptions: true, messages: 8, intervalMs: 200 };
  const publisher = new Publisher(stage, "grower", spec, { partitions: added + 1, grow: true });
  await publisher.start();
  growth.to = sim.now();
  await publisher.publishAll();
}

export async function move({ cluster, scenario, unreachable }: Stage, partition: string, drainMs = 20): Promise<void> {
  const owner = cluster.topics().find((state) => state.topic === partition)?.owner ?? 0;
  const next = (owner + 1) % scenario.cluster.brokers;
  // An administrator moves topics only in a healthy cluster.
  if (unreachable.size === 0 && next !== owner) {
    cluster.setDrainMs(drainMs);
    await cluster.moveTopic(partition, next);
  }
}

/** Takes down the owner of a topic, which can also be the request, reply or dead-letter topic. */
async function failOwner(
  { sim, cluster, unreachable }: Stage,
  topicIndex: number,
  forMs: number,
  fail: (broker: number) => unknown,
  recover: (broker: number) => unknown,
): Promise<void> {
  const owner = pick(cluster.topics(), topicIndex).owner ?? 0;
  // A real cluster needs a majority of its brokers.
  if (unreachable.size === 0) {
    unreachable.add(owner);
    await fail(owner);
    await sim.sleep(forMs);
    await recover(owner);
    unreachable.delete(owner);
  }
}
