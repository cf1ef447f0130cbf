import { expect } from "vitest";
import type { Release, Replica } from "./replica.ts";
import type { RoutineEvent, Service } from "./service.ts";

interface Deploy extends Partial<RoutineEvent> {
  /** When a new replica starts, relative to the shutdown of the old one. Default: `"before"`. */
  start?: "before" | "during" | "after";
  /** The durations of the long jobs that are running when the deploy begins. Default: one of 18 s. */
  longJobs?: number[];
  /** The number of messages that wait behind the first long job. */
  queued?: number;
  /** The time from the long jobs to the start of the traffic, and from then to the deploy. */
  quietMs?: number;
  stopAtMs?: number;
  durationOf?(i: number): number;
  gapOf?(i: number): number;
  isSimultaneous?: true;
  /** Replaces the deploy. */
  instead?(replica: Replica): void;
}

const closes: Release = { wrap: ({ close }) => ({ stop: () => void close({ timeoutMs: 20_000 }) }) };
const pauses: Release = { wrap: ({ run }) => ({ run: (...args) => run(...args).then(() => run(...args)) }) };
const aborts: Release = {
  wrap({ run }) {
    const stopping = new AbortController();
    return {
      run: (handler, options) => run(handler, { ...options, signal: stopping.signal }),
      stop: () => stopping.abort(),
    };
  },
};
const unordered: Release = {
  wrap: ({ run }) => ({ run: (handler, options) => run(handler, { ...options, order: "none" }) }),
};

const pause: Deploy = { release: pauses, instead: (replica) => replica.signal("SIGINT") };
const strict = { maxRedeliveryCount: 1, poisonPolicy: "drop" } as const;
const medium = (i: number) => 1_000 + ((i * 379) % 1_000);
const batchesOf = (size: number) => (i: number) => (i % size === 0 ? size : 0);
const uneven = (i: number) => -Math.log(1 - ((i * 0.618) % 1));

const rows: Record<string, Deploy> = {
  "a long job without a deploy": { instead() {} },
  "a long job among messages without keys": {
    instead() {},
    hasKeys: false,
    isHealthy: false,
  },
  'a long job with order: "none"': { instead() {}, hasKeys: false, release: unordered },
  "a deploy with short jobs": { longJobs: [], partitions: 3 },
  "a restart with short jobs": { longJobs: [], start: "after" },
  "a deploy with medium jobs": { longJobs: [], durationOf: medium, rate: 4 },
  "a restart by close() with medium jobs": {
    longJobs: [],
    durationOf: medium,
    rate: 4,
    partitions: 3,
    start: "after",
    release: closes,
  },
  "a restart by signal with medium jobs": {
    longJobs: [],
    durationOf: medium,
    rate: 4,
    start: "after",
    release: aborts,
  },
  "a deploy with heavy jobs": { longJobs: [], durationOf: (i) => 3 * medium(i), rate: 1.5 },
  "a deploy with mixed jobs": { longJobs: [], durationOf: (i) => (i % 12 === 0 ? medium(i) : 5) },
  "a deploy with a long job": {},
  "a deploy with a long job and three partitions": { partitions: 3, rate: 60 },
  "a deploy with a long job and bursts": { gapOf: batchesOf(50), stopAtMs: 2_100 },
  "a deploy with a long job and uneven traffic": { gapOf: uneven, stopAtMs: 2_000 },
  "a deploy with a long job that precedes the traffic": { quietMs: 5_000, rate: 40 },
  "a deploy with a long job and fast traffic": { rate: 200, longJobs: [4_000] },
  "a deploy with a long job and a strict policy": { policy: strict },
  "a deploy with two long jobs": { longJobs: [18_000, 18_000] },
  "a deploy of all replicas at once": { longJobs: [18_000, 18_000], isSimultaneous: true },
  "a deploy by close()": { release: closes },
  "a deploy by signal": { release: aborts },
  "a deploy by signal with three partitions": { release: aborts, partitions: 3, rate: 60 },
  "a deploy whose new replica is late": { start: "during" },
  "a deploy with a job of 4 s": { longJobs: [4_000] },
  "a deploy at the start of a job without keys": {
    hasKeys: false,
    longJobs: [7_500],
    stopAtMs: 50,
    isHealthy: false,
  },
  "a deploy in the middle of a job without keys": {
    hasKeys: false,
    longJobs: [7_500],
    stopAtMs: 4_000,
    isHealthy: false,
  },
  "a restart with a long job": { start: "after" },
  "a restart with a job of 7 s": { start: "after", longJobs: [7_000] },
  "a pause with a long job": { ...pause },
  "a pause with a job of 8 s": { ...pause, longJobs: [8_000] },
  "a deploy under light traffic": { rate: 2 },
  "a restart under light traffic": { rate: 2, start: "after" },
  "a pause under light traffic": { ...pause, rate: 2 },
  "a deploy under light bursts": { rate: 2, gapOf: batchesOf(10) },
  "a deploy under light, uneven traffic": { rate: 2, gapOf: uneven, stopAtMs: 2_000 },
  "a deploy on a quiet topic": { rate: 0.25 },
  "a deploy by close() on quiet partitions": { rate: 0.5, partitions: 3, release: closes },
  "a deploy with 4 queued messages and a strict policy": { rate: 0, queued: 4, policy: strict },
  "a deploy with 8 queued messages": { rate: 0, queued: 8 },
  "a deploy with 30 queued messages": { rate: 0, queued: 30 },
};

async function play(service: Service, deploy: Deploy): Promise<void> {
  const { start = "before", longJobs = [18_000], queued = 0, rate = 25, quietMs = 0, stopAtMs = 500 } = deploy;
  const { sim, cell } = service;

  async function replace(replica: Replica): Promise<void> {
    await (start === "before" && service.add());
    await Promise.all([service.remove(replica), start === "during" && sim.sleep(4_000).then(() => service.add())]);
    await (start === "after" && service.add());
  }

  const jobs = longJobs.map((ms, i) => service.send(ms, `long-${i}`));
  await sim.sleep(quietMs);
  void service.setTraffic(rate, deploy.durationOf, deploy.gapOf);
  Array.from({ length: queued }, () => service.send(5, "long-0"));
  await sim.sleep(stopAtMs);
  const isBusy = ({ app }: Replica) => Number(jobs.some(({ startedIn }) => startedIn.includes(app)));
  const old = service.replicas.toSorted((a, b) => isBusy(b) - isBusy(a));
  if (deploy.instead) {
    deploy.instead(old[0] as Replica);
    await sim.sleep(Math.max(...longJobs));
  } else if (deploy.isSimultaneous) {
    await Promise.all(old.map(replace));
  } else {
    for (const replica of old) {
      await replace(replica);
    }
  }
  await sim.sleep(2_000);
  if (cell.type === "shared") {
    const repeated = service.jobs.filter(({ ms, startedIn }) => ms >= 1_000 && startedIn.length > 1);
    expect(
      repeated.map(({ number }) => number),
      "repeated jobs",
    ).toEqual([]);
  }
}

/** Replicas are replaced one after another, by default on one partition at 25 messages per second. */
export const deploys: Record<string, RoutineEvent> = Object.fromEntries(
  Object.entries(rows).map(([name, row]) => [
    name,
    { partitions: 1, isHealthy: true, ...row, rate: 0, run: (service) => play(service, row) },
  ]),
);
