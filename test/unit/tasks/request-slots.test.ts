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
