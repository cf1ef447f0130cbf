// Compares strict registration with the codecs themselves.

import { readFileSync } from "node:fs";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { check, choices } from "../../../support/property.ts";
import { seeded } from "../../../support/random.ts";
import { type Exception, exceptions } from "./change.ts";
import { deploy } from "./deployment.ts";
import { formats } from "./formats.ts";

const runs = 600;

test.each(Object.entries(formats))(
  "%s: an edit that passes in silence keeps the meaning of old messages",
  { timeout: 3_600_000 },
  async (_, generate) => {
    const verdicts: string[] = [];
    const property = fc.asyncProperty(choices, async (createRandom) => {
      const change = generate(createRandom());
      const { verdict, misread } = await deploy(change);
      verdicts.push(verdict);
      if (misread !== undefined && change.exceptions.size === 0) {
        expect.fail(`${change.description}\n${misread}`);
      }
    });
    await check(property, runs);
    // Refusing everything would satisfy the property too.
    expect(verdicts.filter((verdict) => verdict === "approved").length / verdicts.length).toBeGreaterThan(0.25);
  },
);

test("the exceptions are the rows of the manual's table", () => {
  const [, table = ""] =
    /### What is not checked(.*?)\n## /s.exec(readFileSync("docs/schema-formats.md", "utf8")) ?? [];
  const [, , ...rows] = [...table.matchAll(/^\| (.*?) \|/gm)].map(([, title]) => title);
  expect(rows).toEqual(Object.values(exceptions));
});

test.each<[Exception, string]>([
  ["omittedRule", "Zod"],
  ["defaultValue", "Avro datum"],
  ["replacedField", "Avro datum"],
  ["undeclaredField", "Valibot"],
  ["overlappingUnion", "Zod"],
  ["zodUpdate", "JSON Schema"],
])("the exception %s is still needed for %s", async (exception, format) => {
  for (let seed = 0; seed < 5_000; seed++) {
    const change = formats[format]?.(seeded(seed));
    if (change?.exceptions.size === 1 && change.exceptions.has(exception) && (await deploy(change)).misread) {
      return;
    }
  }
  expect.fail("no change of this kind misreads a message, so delete its row");
});
