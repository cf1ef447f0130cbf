import { setTimeout as sleep } from "node:timers/promises";
import { expect, test } from "vitest";
import { RequestSlots } from "../../../src/requester/request-slots.ts";
import { numberedTexts } from "../../support/collect.ts";

test("assigns a free request slot to the topic with the fewest requests in flight", async () => {
  const slots = new RequestSlots();
  const started: string[] = [];
  const acquire = (name: string, count: number) =>
    numberedTexts(count).filter((id) => slots.acquire(name, id)?.then(() => started.push(name)) === undefined).length;
  expect([acquire("a", 300), acquire("b", 300), acquire("c", 300)]).toEqual([200, 50, 5]);
  for (const id of numberedTexts(6)) {
    slots.release("a", id);
  }
  await sleep(0);
  expect(started).toEqual(["c"]);
});

test("starts queued requests in linear time", () => {
  const slots = new RequestSlots();
  const ids = numberedTexts(200_000);
  for (const id of ids) {
    void slots.acquire("a", id);
  }
  // CPU time does not depend on the machine's load.
  const before = process.cpuUsage();
  for (const id of ids) {
    slots.release("a", id);
  }
  expect(process.cpuUsage(before).user / 1_000).toBeLessThan(3_000);
});

test("starts queued requests in order, except those that have ended, also after the queue was empty", async () => {
  const slots = new RequestSlots();
  const started: string[] = [];
  const acquire = (...ids: string[]) => ids.forEach((id) => void slots.acquire("a", id)?.then(() => started.push(id)));
  const release = (...ids: string[]) => ids.forEach((id) => void slots.release("a", id));
  acquire(...Array.from({ length: 200 }, (_, i) => String(i)), "first", "ended", "second");
  release("0", "ended", "1", "2");
  acquire("unqueued", "third", "fourth");
  release("3");
  await sleep(0);
  expect(started).toEqual(["first", "second", "third"]);
});
