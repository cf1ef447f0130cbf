// What the client relies on in `@cfworker/json-schema`, whose version the application chooses.

import * as library from "@cfworker/json-schema";
import { afterEach, describe, expect, test, vi } from "vitest";
import { createJsonSchemaValidator } from "../../../src/schema/json/validator.ts";
import { Budget, createValidationBudget, LimitError } from "../../../src/schema/limits.ts";
import { compileJsonSchema } from "../../../src/testing/schema/json-schema.ts";
import { rejection, thrown } from "../../support/outcomes.ts";

const draft4 = { $schema: "http://json-schema.org/draft-04/schema#" };
const draft6 = { $schema: "http://json-schema.org/draft-06/schema#" };
const draft7 = { $schema: "http://json-schema.org/draft-07/schema#" };
const draft2019 = { $schema: "https://json-schema.org/draft/2019-09/schema" };
const text = { type: "string" };
const distinct = Array.from({ length: 100 }, (_, i) => i);
const tree = { $id: "tree", $recursiveAnchor: true, properties: { child: { $recursiveRef: "#" } } };
const strictTree = { $id: "strict", $recursiveAnchor: true, $ref: "tree", required: ["id"] };

// biome-ignore format: a table
const verdicts: [name: string, schema: object, valid: unknown, invalid: unknown][] = [
  ["uniqueItems in draft 4", { ...draft4, uniqueItems: true }, [1, 2], [1, 1]],
  ["uniqueItems in draft 4, for a long array", { ...draft4, uniqueItems: true }, distinct, [...distinct, 7]],
  ["an exclusive minimum in draft 4", { ...draft4, minimum: 1, exclusiveMinimum: true }, 1.5, 1],
  ["an exclusive maximum in draft 4", { ...draft4, maximum: 1, exclusiveMaximum: true }, 0.5, 1],
  ["inclusive limits in draft 4", { ...draft4, items: { minimum: 1, maximum: 1, exclusiveMinimum: false } }, [1], [0]],
  ["draft 6", { ...draft6, contains: text }, [1, "a"], [1]],
  ["a format", { ...draft7, format: "email" }, "ada@example.com", "ada"],
  ["the length of an astral character", { minLength: 2 }, "😀😀", "😀"],
  ["the siblings of $ref in draft 7", { ...draft7, $ref: "#/definitions/a", maxLength: 0, definitions: { a: text } }, "a", 1],
  ["the siblings of $ref in draft 2020-12", { $ref: "#/$defs/a", maxLength: 0, $defs: { a: text } }, "", "a"],
  ["a nested $schema of another draft", { items: { ...draft4, ...text } }, ["a"], [1]],
  ["a reference to the root", { type: "array", items: { $ref: "#" } }, [[[]]], [[1]]],
  ["a reference to false", { items: { $ref: "#/$defs/no" }, $defs: { no: false } }, [], [1]],
  ["a reference into an unknown keyword", { $ref: "#/components/schemas/a", components: { schemas: { a: text } } }, "a", 1],
  ["an ID in an unknown keyword", { $ref: "a", components: { a: { $id: "a", ...text } } }, "a", 1],
  ["an example that repeats an ID", { $ref: "a", $defs: { a: { $id: "a", ...text } }, example: { $id: "a" } }, "a", 1],
  ["an example with a reference", { ...text, links: [{ $ref: "elsewhere.json" }] }, "a", 1],
  ["escaped and unescaped names", { allOf: [{ $ref: "#/$defs/100%" }, { $ref: "#/$defs/ä%20~1" }], $defs: { "100%": text, "ä /": { maxLength: 1 } } }, "a", 1],
  ["a reference to a dynamic anchor", { items: { $ref: "#a" }, $defs: { a: { $dynamicAnchor: "a", ...text } } }, ["a"], [1]],
  ["a repeated anchor", { items: { $ref: "#a" }, $defs: { a: { $anchor: "a", ...text }, b: { $anchor: "a", title: "b", ...text } } }, ["a"], [1]],
  ["equal copies of an ID", { items: { $ref: "a" }, $defs: { a: { $id: "a", ...text }, b: { $id: "a", ...text } } }, ["a"], [1]],
  ["a legacy ID without a draft", { id: "http://x/order", items: { $ref: "line" }, definitions: { a: { id: "http://x/line", ...text } } }, ["a"], [1]],
  ["a pointer below a legacy ID", { items: { id: "line", items: { $ref: "#/definitions/a" }, definitions: { a: text } } }, [["a"]], [[1]]],
  ["$id in draft 4", { ...draft4, items: { $ref: "#a" }, definitions: { a: { $id: "#a", ...text } } }, ["a"], [1]],
  ["$recursiveRef to the outermost anchor", { ...draft2019, $ref: "strict", $defs: { tree, strictTree } }, { id: 1, child: { id: 2 } }, { id: 1, child: {} }],
  ["$recursiveRef under two anchors", { ...draft2019, items: [{ $ref: "strict" }, { $ref: "tree" }], $defs: { tree, strictTree } }, [{ id: 1 }, { child: {} }], [{ id: 1, child: {} }]],
  ["$recursiveRef without an anchor", { ...draft2019, ...strictTree, $defs: { tree: { ...tree, $recursiveAnchor: false } } }, { id: 1, child: {} }, {}],
  ["$recursiveRef beside allOf", { ...draft2019, items: { $recursiveRef: "#", allOf: [{ type: "array" }] } }, [[[]]], [[1]]],
];

describe("the installed version", () => {
  function validatorOf(schema: object) {
    const validate = createJsonSchemaValidator(library, JSON.stringify(schema));
    return (value: unknown, budget = createValidationBudget(0), size = 0) => validate(value, size, budget);
  }

  test.each(verdicts)("validates %s", (_, schema, valid, invalid) => {
    const validate = validatorOf(schema);
    expect([validate(valid), validate(invalid)]).toEqual([undefined, expect.any(String)]);
  });

  test.each<[string, object, string]>([
    ["an unused external reference", { $defs: { a: { $ref: "other.json" } } }, "cannot resolve"],
    ["a reference to data", { $ref: "#/default", default: {} }, "cannot resolve"],
    ["an ambiguous ID", { $ref: "a", anyOf: [{ $id: "a", ...text }, { $id: "a" }, { $id: "a" }] }, "the same ID"],
  ])("rejects a schema with %s", (_, schema, message) => {
    expect(() => validatorOf(schema)).toThrow(message);
  });

  test("links a chain of 1,000 definitions", () => {
    const link = (i: number) => ({ type: "object", properties: { next: { items: { $ref: `#/$defs/${i + 1}` } } } });
    const validate = validatorOf({
      $ref: "#/$defs/0",
      $defs: { ...Array.from({ length: 1_000 }, (_, i) => link(i)), 1000: { $ref: "#" } },
    });
    expect([validate({ next: [{}] }), validate({ next: [1] })]).toEqual([undefined, expect.any(String)]);
  });

  test("limits the steps of a recursive schema, and of no other", () => {
    const value = [[[[]]]];
    expect(() => validatorOf({ items: { $ref: "#" } })(value, new Budget(3, "steps"))).toThrow(LimitError);
    const shared = {
      oneOf: [{ $ref: "#/$defs/a" }, { $ref: "#/$defs/b" }],
      $defs: { a: {}, b: { not: { $ref: "#/$defs/a" } } },
    };
    expect(validatorOf(shared)(value, new Budget(0, "steps"))).toBeUndefined();
  });

  test("reports several errors of a small message, and the first of a large one", () => {
    const validate = validatorOf({ items: text });
    expect([0, 20_000].map((size) => validate([1, 2], undefined, size)?.split("; ").length)).toEqual([2, 1]);
  });

  test.each([{ minimum: 5e3 }, { maximum: 0 }, { exclusiveMinimum: 5e3 }, { exclusiveMaximum: 0 }, { multipleOf: 2 }])(
    "omits the payload's number from the error for %j",
    (schema) => {
      expect(validatorOf(schema)(4711)).toMatch(/^#: Number is \D+\d+\.$/);
    },
  );
});

describe.each<[string, object]>([
  ["has no Validator", { Validator: undefined }],
  ["accepts everything", { Validator: validatorReturning({ valid: true, errors: [] }) }],
  ["rejects everything", { Validator: validatorReturning({ valid: false, errors: [{}] }) }],
  ["ignores the draft", { Validator: validatorWithDefaults() }],
])("a version that %s", (_, library) => {
  afterEach(() => vi.doUnmock("@cfworker/json-schema"));

  test("fails prepare() with the command that replaces it", async () => {
    vi.resetModules();
    vi.doMock("@cfworker/json-schema", () => library);
    const { json } = await import("../../../src/schema/json/json.ts");
    expect(await rejection(json("orders", { schema: text }).prepare?.() as Promise<void>)).toMatchObject({
      code: "UNSUPPORTED",
      message: expect.stringMatching(/cannot use the installed version .*; run npm install @cfworker\/json-schema@5$/),
    });
  });

  test("lets the embedded broker register a schema, and fails only the validation of payloads", () => {
    const check = compileJsonSchema(library, { $ref: "#a", $defs: { a: { $anchor: "a" } } });
    expect(String(thrown(() => check("a")))).toContain("npm install @cfworker/json-schema@5");
  });
});

test.each([
  ["Bun", { version: "1.5.0" }, "bun add @cfworker/json-schema@5"],
  ["Deno", { version: { deno: "2.9.5" } }, "deno add npm:@cfworker/json-schema@5"],
])("names the command for %s", async (runtime, global, command) => {
  vi.resetModules();
  vi.stubGlobal(runtime, global);
  const { validatorFactoryOf } = await import("../../../src/schema/json/library.ts").finally(vi.unstubAllGlobals);
  expect(() => validatorFactoryOf({})).toThrow(command);
});

function validatorWithDefaults() {
  return class extends library.Validator {
    constructor(schema: object) {
      super(schema);
    }
  };
}

function validatorReturning(result: object) {
  return class {
    validate = () => result;
  };
}
