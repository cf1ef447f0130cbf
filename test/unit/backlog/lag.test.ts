import { expect, test } from "vitest";
import { confirmedLag, estimatedLag } from "../../../src/backlog/estimate.ts";

type Counts = readonly [lag: number | undefined, published: number, delivered: number];

const toSample = ([lag, published, delivered]: Counts) => ({ lag, published, delivered, isActive: true });

test.each<[string, exact: number | undefined, estimate: number | undefined, after: Counts, before?: Counts]>([
  ["is caught up", 0, 0, [0, 20, 20]],
  ["holds a window", 50, 40, [50, 70, 30]],
  ["falls behind between the samples", 150, 150, [150, 220, 20], [50, 120, 20]],
  ["catches up between the samples", 150, 100, [150, 220, 120], [250, 220, 20]],
  ["has no lag gauge yet", undefined, 20, [undefined, 20, 0]],
  ["is behind, and has never acknowledged", undefined, 24_580, [0, 24_580, 0]],
  ["may hold all of its few messages", undefined, 0, [0, 10, 10]],
  ["is newer than the first message", undefined, 5, [5, 500, 100]],
  ["is newer than the first message, and keeps up", undefined, 0, [0, 510, 110], [0, 500, 100]],
  ["is newer than the first message, and has stopped", undefined, 15, [15, 510, 100], [5, 500, 100]],
  ["has an outdated lag", undefined, 2_005, [6, 2_020, 15], [6, 2_010, 15]],
  ["has skipped messages", undefined, 19_744, [20_000, 20_020, 276]],
  ["has parked an early message", undefined, 0, [90, 100, 100]],
  ["has moved with a backlog", undefined, 70, [70, 0, 40]],
  ["has moved, and has not acknowledged since", undefined, undefined, [0, 0, 10]],
])("a subscription that %s has the backlog %s and the estimate %s", (_, exact, estimate, after, before = after) => {
  expect(confirmedLag(toSample(before), toSample(after))).toBe(exact);
  expect(estimatedLag(toSample(before), toSample(after))).toBe(estimate);
});
