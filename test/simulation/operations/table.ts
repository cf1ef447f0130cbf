import { expect } from "vitest";
import { crossProduct, rowsOf } from "../../support/tables.ts";
import { scenario } from "../harness/scenario.ts";
import { deploys } from "./deploys.ts";
import { incidents } from "./incidents.ts";
import { type Cell, Service } from "./service.ts";

const recoveryMs = 120_000;
const maxSilentStallMs = 60_000;

export const allCells: Cell[] = crossProduct<Cell>({
  event: rowsOf({ ...incidents, ...deploys }),
  replicas: [1, 3, 6],
  type: ["shared", "exclusive"],
});

/** The configuration in which most events do the most harm. */
export function isTypical({ replicas, type }: Cell): boolean {
  return replicas === 3 && type === "shared";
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
    const { event, replicas, type } = cell;
    scenario(`${event.name}: ${replicas} ${type}`, async (sim) => {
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
      if (event.isHealthy) {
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

async function expectNoLoss(service: Service): Promise<void> {
  const due = service.jobs.filter((job) => job.isAccepted);
  const missing = () => due.filter(({ doneAt }) => !doneAt).map(({ number }) => number);
  await service.until(() => missing().length === 0, recoveryMs).catch(() => expect(missing(), "missing").toEqual([]));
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
