import { describe, expect, test } from "vitest";
import { embeddedCases } from "./embedded.ts";
import { readRecords, realCases } from "./records.ts";
import { setups } from "./row.ts";
import { errorRows } from "./rows.ts";
import { describeResponse, matches } from "./verify.ts";

// Runs each row on the embedded broker, and compares it with what real brokers responded to `npm run real`.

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

describe.each(setups)("the records of the setup %s", (setup) => {
  const records = readRecords(setup);
  const cases = realCases(errorRows, setup);

  test("cover exactly the rows that can be provoked; `npm run real` updates them", () => {
    expect(Object.keys(records).toSorted()).toEqual(cases.map(({ key }) => key).toSorted());
  });

  // An injected response is the row's, so this holds it to the record too.
  test("have the status and message that their rows state", () => {
    const mismatches = cases.filter(({ key, row }) => !matches(describeResponse(row), records[key] ?? ""));
    expect(mismatches.map(({ key }) => `${key}: ${records[key]}`)).toEqual([]);
  });
});

describe.concurrent("broker error handling", () => {
  for (const row of errorRows) {
    for (const { name, run, record } of embeddedCases(row)) {
      test(`handles ${row.id} (${name}): ${row.when}`, { timeout: 60_000 }, async () => {
        const { response, differs } = await run();
        expect(differs).toBeUndefined();
        if (record) {
          expect(response).toBe(readRecords(record.setup)[record.key]);
        }
      });
    }
  }
});
