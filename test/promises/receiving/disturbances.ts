import type { Replica, Setting, Trial } from "./trial.ts";

interface Disturbance {
  /** Must leave a replica that reads. */
  run(trial: Trial, first: Replica): Promise<unknown>;
  /** Whether the disturbance can be written for the setting. Default: always. */
  appliesTo?(setting: Setting): boolean;
  /** Whether a replica gives up received messages, which a non-reliable topic then loses. */
  readonly abandonsMessages?: true;
  /** Whether the application has no cause for a warning or a duplicate. */
  readonly isHealthy?: true;
  readonly hasDeadLetter?: false;
}

const controlsReader = ({ path }: Setting) => !path.isManaged;
const hasStandby = ({ type }: Setting) => type === "exclusive" || type === "failover";

/** Runs `action` while the replica has a backlog, and lets the replica continue `ms` after the action has started. */
async function withBacklog(trial: Trial, replica: Replica, ms: number, action: () => unknown): Promise<void> {
  replica.behaviour = "hold";
  await trial.publish();
  await Promise.all([action(), trial.sim.sleep(ms).then(() => (replica.behaviour = "succeed"))]);
}

async function publishWhile(trial: Trial, replica: Replica, behaviour: Replica["behaviour"]): Promise<void> {
  replica.behaviour = behaviour;
  await trial.publish();
  await trial.settle();
  replica.behaviour = "succeed";
}

async function replace(trial: Trial, replica: Replica): Promise<Replica> {
  await replica.consumer.close();
  return trial.startReplica();
}

/** What happens between the earlier and the later messages. */
export const disturbances: Readonly<Record<string, Disturbance>> = {
  "slow work": {
    isHealthy: true,
    run: (trial, first) =>
      withBacklog(trial, first, 1_000, async () => {
        trial.reasons.push(...(await first.consumer.subscription.explain()).reasons);
      }),
  },

  "three subscriptions in turn": {
    isHealthy: true,
    async run(trial, first) {
      const second = await replace(trial, first);
      await publishWhile(trial, second, "succeed");
      await replace(trial, second);
    },
  },

  "pause while idle": {
    isHealthy: true,
    appliesTo: controlsReader,
    async run(trial, first) {
      first.consumer.subscription.stop();
      await first.reading;
      await trial.publish();
      await trial.sim.sleep(2_000);
      await trial.publish(2);
      first.read();
    },
  },

  "pause with a backlog": {
    appliesTo: controlsReader,
    async run(trial, first) {
      await withBacklog(trial, first, 1_000, first.consumer.subscription.stop);
      await first.reading;
      await trial.publish(1, 1_000);
      first.read();
    },
  },

  stop: {
    abandonsMessages: true,
    appliesTo: controlsReader,
    async run(trial, first) {
      await withBacklog(trial, first, 1_000, () => first.consumer.subscription.stop({ timeoutMs: 500 }));
      await first.reading;
      await replace(trial, first);
    },
  },

  signal: {
    abandonsMessages: true,
    appliesTo: controlsReader,
    async run(trial, first) {
      await withBacklog(trial, first, 500, () => first.shutdown.abort());
      await first.reading;
      await replace(trial, first);
    },
  },

  close: {
    abandonsMessages: true,
    run: (trial, first) => withBacklog(trial, first, 500, () => replace(trial, first)),
  },

  "close during a retry": {
    abandonsMessages: true,
    async run(trial, first) {
      first.behaviour = "fail once";
      await trial.publish();
      await replace(trial, first);
    },
  },

  "close after a failed message": {
    abandonsMessages: true,
    hasDeadLetter: false,
    appliesTo: ({ path }) => path.name === "run",
    async run(trial, first) {
      await publishWhile(trial, first, "fail");
      await replace(trial, first);
    },
  },

  takeover: {
    abandonsMessages: true,
    appliesTo: hasStandby,
    run: (trial, first) => withBacklog(trial, first, 12_000, () => trial.startReplica()),
  },

  "standby under traffic": {
    abandonsMessages: true,
    appliesTo: hasStandby,
    async run(trial) {
      // The broker drops the non-reliable messages that arrive between the new replica's Subscribe and its stream.
      await trial.startReplica();
      // Long enough for the standby's first probe.
      await trial.publish(200, 45);
    },
  },

  "connection reset": {
    run: (trial, first) => withBacklog(trial, first, 3_000, () => first.app.link.reset()),
  },

  outage: {
    run: (trial, first) =>
      withBacklog(trial, first, 8_000, async () => {
        first.app.link.reset();
        const restore = first.app.link.hang();
        await trial.sim.sleep(5_000);
        restore();
      }),
  },

  move: {
    run: (trial, first) =>
      withBacklog(trial, first, 3_000, async () => {
        for (const { topic, owner } of trial.cluster.topics()) {
          await trial.cluster.moveTopic(topic, owner === 0 ? 1 : 0);
        }
      }),
  },

  nack: { isHealthy: true, run: (trial, first) => publishWhile(trial, first, "nack once") },

  "exhausted retries": { run: (trial, first) => publishWhile(trial, first, "fail") },
};

export interface Cell extends Setting {
  readonly disturbance: Disturbance & { readonly name: string };
}
