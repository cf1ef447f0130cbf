import { Readable } from "node:stream";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { memberText, withoutMember } from "../../../../src/cli/produce/json-member.ts";
import { describeSyntaxError, parseOrExplain } from "../../../../src/cli/produce/json-syntax.ts";
import { splitJsonValues } from "../../../../src/cli/produce/json-values.ts";
import { check } from "../../../support/property.ts";

function parsed(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

/** A JSON array with one small edit between its brackets, which may leave it valid. */
const edited = fc
  .tuple(
    fc.array(fc.jsonValue({ maxDepth: 2 }), { maxLength: 4 }),
    fc.nat(2),
    fc.nat(),
    fc.nat(1),
    fc.constantFrom("", ...' \n\f,:"\\1}{['),
  )
  .map(([values, indent, position, removed, inserted]) => {
    const inner = JSON.stringify(values, null, indent).slice(1, -1);
    const at = position % (inner.length + 1);
    return `[${inner.slice(0, at)}${inserted}${inner.slice(at + removed)}]`;
  });

async function split(text: string, chunkSize: number, maxBytes = 1e6): Promise<(string | Error)[]> {
  const bytes = Buffer.from(text);
  const chunks = Array.from({ length: Math.ceil(bytes.length / chunkSize) }, (_, i) =>
    bytes.subarray(i * chunkSize, (i + 1) * chunkSize),
  );
  const groups = await Readable.from(splitJsonValues(Readable.from(chunks), maxBytes)).toArray();
  return groups.flat().map(({ data, problem }) => problem ?? Buffer.from(data).toString());
}

test("--format json accepts the same arrays as JSON.parse, with the same elements", () =>
  check(
    fc.property(edited, fc.integer({ min: 1, max: 99 }), async (text, chunkSize) => {
      const values = await split(text, chunkSize);
      const isRejected = values.some((value) => value instanceof Error);
      expect(isRejected ? undefined : values.map((value) => JSON.parse(value as string))).toEqual(parsed(text));
    }),
    300,
  ));

test.each(["[1 2 3]", "[[1 2 3]]", "[12 .5]", '[{"a": tr ue}]', "[- 1]"])(
  "--format json sends no part of %s",
  async (text) => {
    expect(await split(text, 3)).toEqual([expect.any(Error)]);
  },
);

test("--format json does not count indentation towards the size limit", async () => {
  expect(await split(JSON.stringify([[1, 2]], null, 8), 3, 5)).toEqual(["[1,2]"]);
});

test("finds a syntax error in exactly the texts that JSON.parse rejects", () =>
  check(
    fc.property(edited, (text) => {
      expect(describeSyntaxError(text)).toEqual(parsed(text) ? undefined : expect.stringMatching(/ at position \d+/));
    }),
    500,
  ));

test.each([
  ['{"a": NaN}', "non-finite number at position 6; JSON has no NaN or Infinity, so write null"],
  ["{'a': 1}", "expected a name in double quotes at position 1"],
  ['{"a": secret}', "expected a value at position 6"],
  ['{"a": 007}', "invalid number at position 6"],
  ['["C:\\data"]', "the string at position 1 has a control character or an invalid escape"],
  ['["a', "the string at position 1 is not terminated"],
  ["{},", "expected no more text at position 2"],
  ["", "the text ends at position 0; expected a value"],
])("reports the cause for %j", (text, cause) => {
  expect(() => parseOrExplain(text)).toThrow(new Error(`invalid JSON: ${cause}`));
});

test("extracts and removes every member of an object", () =>
  check(
    fc.property(
      fc.dictionary(fc.string(), fc.jsonValue({ maxDepth: 2 }), { minKeys: 1, maxKeys: 4 }),
      fc.nat(2),
      (object, indent) => {
        const text = JSON.stringify([object], null, indent);
        for (const name of Object.keys(object)) {
          const { [name]: member, ...rest } = object;
          expect(JSON.stringify(parsed(memberText(text, ["0", name])))).toBe(JSON.stringify(member));
          expect(JSON.stringify(parsed(withoutMember(text, ["0", name])))).toBe(JSON.stringify([rest]));
        }
      },
    ),
    100,
  ));
