import { describe, expect, test } from "vitest";
import { embeddedCases } from "./embedded.ts";
import { errorRows } from "./rows.ts";

// Runs each row of `npx node scripts/error-rows.ts table` on the embedded broker. scripts/error-rows.ts runs the same
// rows on real brokers.

test("every row of the error table is complete and has a unique ID", () => {
  expect(new Set(errorRows.map(({ id }) => id)).size).toBe(errorRows.length);
  for (const row of errorRows) {
    const { id, provoke, embeddedOnlyReason, onDemand } = row;
    expect({ id, told: [embeddedOnlyReason !== undefined, onDemand !== undefined || provoke !== undefined] }).toEqual({
      id,
      told: [provoke === undefined, true],
    });
    expect(embeddedCases(row).length, id).toBeGreaterThan(0);
  }
});

describe.concurrent("broker error handling", () => {
  for (const row of errorRows) {
    for (const { name, run } of embeddedCases(row)) {
      test(`handles ${row.id} (${name}): ${row.when}`, { timeout: 60_000 }, async () => {
        expect((await run()).differs).toBeUndefined();
      });
    }
  }
});
