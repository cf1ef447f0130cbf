import { describe, expect, test } from "vitest";
import { runEmbedded } from "./embedded.ts";
import { errorRows } from "./rows.ts";

// Runs each row of `npm run error-rows -- table` on the embedded broker. scripts/error-rows.ts runs the same rows on
// real brokers.

test("every row of the error table is complete and has a unique ID", () => {
  expect(new Set(errorRows.map(({ id }) => id)).size).toBe(errorRows.length);
  for (const { id, provoke, unreal, onDemand, rpcs } of errorRows) {
    expect({ id, told: [unreal !== undefined, onDemand !== undefined || provoke !== undefined] }).toEqual({
      id,
      told: [provoke === undefined, true],
    });
    expect(rpcs.length).toBeGreaterThan(0);
  }
});

describe.concurrent("broker error handling", () => {
  test.each(errorRows.map((row) => ({ row, name: `handles ${row.id}: ${row.when}` })))(
    "$name",
    { timeout: 60_000 },
    async ({ row }) => {
      const outcomes = await runEmbedded(row);
      expect(outcomes.length).toBeGreaterThan(0);
      expect(outcomes.flatMap(({ how, differs }) => (differs === undefined ? [] : [`${how}: ${differs}`]))).toEqual([]);
    },
  );
});
