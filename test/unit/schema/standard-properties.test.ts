import * as library from "@cfworker/json-schema";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { json } from "../../../src/entries/main.ts";
import { toPortablePattern } from "../../../src/schema/json/standard/portable-pattern.ts";
import { createJsonSchemaValidator } from "../../../src/schema/json/validator.ts";
import { createValidationBudget } from "../../../src/schema/limits.ts";
import { check } from "../../support/property.ts";
import { build, grammars, schemasOf } from "./standard-arbitraries.ts";

const at = (parent: unknown, key: string) => Object(parent)[key];
/** Valibot and ArkType accept an array for an object. The definition deliberately does not. */
const allowArrays = (definition = "") => definition.replaceAll('"type":"object"', '"type":["object","array"]');
const isNested = (value: unknown) => typeof value === "object" && value !== null && !(value instanceof Date);
const isNonFinite = (value: unknown) =>
  (typeof value === "number" || value instanceof Date) && !Number.isFinite(+value);
const leavesOf = (value: unknown): unknown[] =>
  isNested(value) ? Object.values(value as object).flatMap(leavesOf) : [value];
const stringOf = (value: unknown) =>
  value instanceof Date ? value.toJSON() : typeof value === "bigint" ? String(value) : null;

/** A date or bigint is also valid for a string. The library's output is then its output for that string. */
function withStrings(sent: unknown, received: unknown): unknown {
  if (!isNested(sent)) {
    return stringOf(sent) !== null && stringOf(sent) === received ? received : sent;
  }
  const members = Object.entries(sent as object).map(([key, member]) => [key, withStrings(member, at(received, key))]);
  return Array.isArray(sent) ? members.map(([, member]) => member) : Object.fromEntries(members);
}

test.each(Object.entries(grammars))(
  "%s: a value arrives as the library's output, or is rejected with its cause",
  { tags: "slow" },
  (_, grammar) => {
    const cases = schemasOf(grammar).chain(({ source, values }) =>
      fc.tuple(fc.constant(source), fc.array(values, { minLength: 1, maxLength: 8 })),
    );
    return check(
      fc.property(cases, ([source, values]) => {
        const standard = build(source);
        const validate = (value: unknown) =>
          standard["~standard"].validate(value) as { value?: unknown; issues?: unknown };
        const schema = json("s", { schema: standard });
        const enforce = createJsonSchemaValidator(
          library,
          source.includes("v.record") ? allowArrays(schema.definition) : (schema.definition as string),
        );
        // Some transforms of the grammar drop a member.
        function encodeListed(value: unknown): Uint8Array {
          try {
            return schema.encode(value);
          } catch (error) {
            if (!/asPassed/.test((error as Error).message)) {
              throw error;
            }
            return json("s", { schema: standard, asPassed: ["#"] }).encode(value);
          }
        }
        for (const value of structuredClone(values)) {
          const expected = validate(value);
          let bytes: Uint8Array;
          try {
            bytes = encodeListed(value);
          } catch (error) {
            expect(error).toMatchObject({ code: "SCHEMA_REJECTED" });
            if (/catch replaces this value/.test((error as Error).message)) {
              // The grammar's fallback is a value that some of its schemas convert or reject.
              expect(source).toMatch(/catch\(|fallback\(/);
            } else if (!expected.issues) {
              expect((error as Error).message).toMatch(/JSON (turns a (Date|bigint)|cannot represent)/);
              expect(leavesOf(value).some((leaf) => isNonFinite(leaf) || stringOf(leaf))).toBe(true);
            }
            continue;
          }
          expect(
            enforce(JSON.parse(new TextDecoder().decode(bytes)), bytes.length, createValidationBudget(bytes.length)),
          ).toBeUndefined();
          const received = schema.decode?.(bytes);
          if (!expected.issues) {
            expect(received).toBeOneOf([expected.value, validate(withStrings(value, received)).value]);
            // The string must not replace a value that the library has returned as it is.
            expect(withStrings(expected.value, received)).toEqual(expected.value);
          } else if (!isNested(value)) {
            expect(isNonFinite(value)).toBe(false);
          }
        }
      }),
      200,
    );
  },
);

test("a rewritten pattern matches the same strings as its regular expression", () => {
  const atoms =
    String.raw`a K é 😀 . \. \- \s \S \w \W \d \0 \e { ] [a-k] [^a] [\w-.] [.-\d] [+--] [[a] [^] [\b] (a|k) (?<n>a)`.split(
      " ",
    );
  const term = fc.oneof(
    {
      weight: 3,
      arbitrary: fc
        .tuple(fc.constantFrom(...atoms), fc.constantFrom("", "", "+", "*", "{2}"))
        .map((parts) => parts.join("")),
    },
    fc.constantFrom("^", "$", "\\b", "\\B", "|", "(?!a)"),
  );
  const text = fc
    .array(fc.constantFrom(..."aAkKéÉe1-.,{[] \n\0\u3000😀"), { maxLength: 3 })
    .map((parts) => parts.join(""));
  const texts = fc.array(text, { minLength: 100, maxLength: 100 });
  return check(
    fc.property(
      fc.uniqueArray(term, { maxLength: 3, selector: (value) => value.slice(0, 4) }),
      fc.constantFrom("", "i", "m", "s", "is"),
      texts,
      (terms, flags, texts) => {
        const expression = new RegExp(`^${terms.join("")}$`, flags);
        const portable = new RegExp(toPortablePattern(expression) ?? "unsupported", "u");
        // A string with an astral character may match only the rewritten pattern.
        const comparable = texts.filter((candidate) => expression.test(candidate) || !candidate.includes("😀"));
        expect(comparable.filter((candidate) => portable.test(candidate) !== expression.test(candidate))).toEqual([]);
      },
    ),
    100,
  );
});
