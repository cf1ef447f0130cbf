import { expect } from "vitest";
import { crossProduct, rowsOf } from "../../support/tables.ts";
import { scenario } from "../harness/scenario.ts";
import { deploys } from "./deploys.ts";
import { incidents } from "./incidents.ts";
import { type Cell, type Job, Service } from "./service.ts";

const recoveryMs = 120_000;
const maxSilentStallMs = 60_000;

export const allCells: Cell[] = crossProduct<Cell>({
  event: rowsOf({ ...incidents, ...deploys }),
  replicas: [1, 3, 6],
  type: ["shared", "exclusive"],
  hasAdmin: [false, true],
  generation: ["0.15", "0.23"],
});

/** The configuration in which most events do the most harm. */
export function isTypical({ replicas, type, hasAdmin, generation }: Cell): boolean {
  return replicas === 3 && type === "shared" && !hasAdmin && generation === "0.15";
}

const basicEvents = [
  "a deploy with a long job",
  "a deploy by signal",
  "a role is missing for 5 s",
  "the token file is renewed late",
  "dead letters are refused while every order fails",
  "the database is down",
];

/** Whether a cell belongs to operations.test.ts. The slow file has the others. */
export function isBasic(cell: Cell): boolean {
  return isTypical(cell) && basicEvents.includes(cell.event.name);
}

export function testCells(cells: Iterable<Cell>): void {
  for (const cell of cells) {
    const { event, replicas, type, hasAdmin, generation } = cell;
    scenario(`${event.name}: ${replicas} ${type}, ${generation}${hasAdmin ? ", admin" : ""}`, async (sim) => {
      const service = await Service.start(sim, cell);
      void service.setTraffic(10);
      await sim.sleep(750);
      void service.setTraffic(event.rate ?? 1);
      await sim.sleep(100);

      await event.run(service);

      await expectRecovery(service);
      const letterCount = await service.replay();
      await expectNoLoss(service);
      expectNoSilentStall(service);
      if (event.isHealthy && excusedJobs(service).size === 0) {
        expect(
          service.processes.flatMap((app) => [...app.warnings().map(({ message }) => message), ...app.output]),
        ).toEqual([]);
        expect(letterCount).toBe(0);
      }
    });
  }
}

async function expectRecovery(service: Service): Promise<void> {
  const first = service.jobs.length;
  const count = 12;
  void service.setTraffic(2);
  const hasResumed = () => service.jobs.slice(first, first + count).filter(({ doneAt }) => doneAt).length === count;
  await service.until(hasResumed, recoveryMs);
  await service.until(() => service.replicas.every((replica) => replica.isReady()), recoveryMs);
}

/** Returns the jobs that the broker has skipped, if the event makes that unavoidable. */
function excusedJobs({ cell, cluster, jobs }: Service): Set<Job | undefined> {
  const losses = cluster.losses.filter(({ cause }) => cause === "lag-is-lost" && cell.event.exceedsBacklog?.(cell));
  const payloads = losses.flatMap((loss) => loss.messages()).map(({ message }) => message.payload);
  return new Set(payloads.map((payload) => jobs[JSON.parse(new TextDecoder().decode(payload)).total]));
}

async function expectNoLoss(service: Service): Promise<void> {
  const excused = excusedJobs(service);
  const due = service.jobs.filter((job) => job.isAccepted && !excused.has(job));
  const missing = () => due.filter(({ doneAt }) => !doneAt).map(({ number }) => number);
  await service.until(() => missing().length === 0, recoveryMs).catch(() => expect(missing(), "missing").toEqual([]));
  if ([...excused].some((job) => !job?.doneAt)) {
    const codes = [...service.processes, service.operator].flatMap((app) => app.warnings().map(({ code }) => code));
    expect(codes.join(), "loss reports").toMatch(/MESSAGES_MISSED|BACKLOG_SUSPECT/);
  }
}

/** A stall is a time in which no message is handled although one is waiting. */
function expectNoSilentStall({ jobs, processes, unreadyAt }: Service): void {
  const reportedAt = [...unreadyAt, ...processes.flatMap((app) => app.warnings().map(({ at }) => at))];
  const done = jobs
    .flatMap(({ sentAt, doneAt }) => (doneAt ? { sentAt, doneAt } : []))
    .sort((a, b) => a.doneAt - b.doneAt);
  const stalls = done
    .map(({ sentAt, doneAt }, i) => ({ from: Math.max(sentAt, done[i - 1]?.doneAt ?? 0), to: doneAt }))
    .filter(({ from, to }) => to - from >= maxSilentStallMs);
  const silent = stalls.filter(({ from }) => !reportedAt.some((at) => Math.abs(at - from) <= maxSilentStallMs));
  expect(silent, "silent stalls").toEqual([]);
}
