import type { Schema as Definition, OutputUnit } from "@cfworker/json-schema";
import { DanubeError } from "../../errors.ts";
import { type Budget, checkDepth, validationBudget, warningBudget } from "../limits.ts";
import { forValidator } from "./definition.ts";
import { findDuplicates, isDuplicateError } from "./unique-items.ts";

/** What the package `@cfworker/json-schema` exports. */
export type JsonSchemaLibrary = typeof import("@cfworker/json-schema");

/** Says what is wrong with a value, or `undefined` when nothing is. Throws a `LimitError` if `budget` does not suffice. */
export type JsonSchemaValidator = (value: unknown, budget: Budget) => string | undefined;

/** The most complaints that are told; one wrong property can make dozens. */
const maxComplaints = 3;

// biome-ignore format: a list of words
const containers: ReadonlySet<string> = new Set([
  "properties", "patternProperties", "additionalProperties", "unevaluatedProperties", "propertyNames", "dependentSchemas",
  "items", "prefixItems", "additionalItems", "unevaluatedItems", "allOf", "$ref", "$recursiveRef", "if",
]);

/** Who sends JSON without a schema, or no JSON at all, need not have the package: it is `UNSUPPORTED` only here that it is not there. */
export async function loadJsonSchemaLibrary(): Promise<JsonSchemaLibrary> {
  // Bundlers put it in where it is installed, for which they must see its name, and pass over it where it is not, which they do
  // for an `import()` that stands in a `try` itself.
  try {
    return await import("@cfworker/json-schema");
  } catch (cause) {
    const message = `json() with a schema needs the package "@cfworker/json-schema": npm install @cfworker/json-schema`;
    throw new DanubeError("UNSUPPORTED", message, { cause });
  }
}

/** Makes a validator of a JSON Schema's text. An interpreter, so it also works where code must not be made at run time. */
export function jsonSchemaValidator(library: JsonSchemaLibrary, definition: string): JsonSchemaValidator {
  const { schema, draft, withDuplicates } = forValidator(JSON.parse(definition));
  const subschemas = library.dereference(schema);
  const reference = danglingReference(subschemas);
  if (reference !== undefined) {
    throw new Error(`${JSON.stringify(reference)} leads to nothing in it, and nothing is fetched`);
  }
  let current = validationBudget(0);
  // Otherwise the schema itself bounds the depth, and the steps for each part of a value.
  const isRecursive = hasCycle(schema, subschemas);
  if (isRecursive) {
    onEachUse(Object.values(subschemas), () => current.spend(1));
  }

  /** All errors, unless finding them takes too long. */
  function allErrors(value: unknown): OutputUnit[] | undefined {
    try {
      return library.validate(value, schema, draft, subschemas, false).errors;
    } catch {
      return undefined;
    }
  }

  return (value, budget) => {
    if (isRecursive || withDuplicates) {
      checkDepth(value);
    }
    current = budget;
    withDuplicates?.push(...findDuplicates(value, budget));
    try {
      const { valid, errors } = library.validate(value, schema, draft, subschemas, true);
      current = warningBudget();
      return valid ? undefined : describeErrors(allErrors(value) ?? errors);
    } finally {
      withDuplicates?.splice(0);
    }
  };
}

/** Whether a subschema can lead back to itself. */
function hasCycle(root: unknown, subschemas: Readonly<Record<string, unknown>>): boolean {
  const states = new Map<unknown, "open" | "done">();
  function visit(node: unknown): boolean {
    if (typeof node !== "object" || node === null || states.has(node)) {
      return states.get(node) === "open";
    }
    states.set(node, "open");
    const { $recursiveRef, __absolute_ref__: target } = node as Definition;
    const isFound = $recursiveRef !== undefined || [...Object.values(node), target && subschemas[target]].some(visit);
    states.set(node, "done");
    return isFound;
  }
  return visit(root);
}

/** The library has no hook for its steps, but it reads `type` each time it applies a subschema. These are our own copies. */
function onEachUse(subschemas: readonly (Definition | boolean)[], listener: () => void): void {
  for (const subschema of new Set(subschemas)) {
    if (typeof subschema === "object") {
      const { type } = subschema;
      const get = () => {
        listener();
        return type;
      };
      Object.defineProperty(subschema, "type", { get });
    }
  }
}

function describeErrors(errors: readonly OutputUnit[]): string {
  // Each level says once more that something below it is wrong: what is below tells what.
  const telling = errors.filter(({ keyword }) => !containers.has(keyword));
  const told = (telling.length > 0 ? telling : errors).slice(0, maxComplaints);
  const complaints = told.map(({ instanceLocation, keywordLocation, error }) => {
    return `${instanceLocation}: ${isDuplicateError(keywordLocation) ? "Duplicate items." : withoutValue(error)}`;
  });
  return complaints.join("; ");
}

/** Complaints about numbers begin with the number, which is a part of the message. */
function withoutValue(complaint: string): string {
  return complaint.replace(/^-?\d\S* is (not a multiple|greater|less)/, "Number is $1");
}

/** The library notices one only when a value leads there. */
function danglingReference(places: Readonly<Record<string, Definition | boolean>>): string | undefined {
  for (const place of Object.values(places)) {
    const { $ref, __absolute_ref__: target = "" } = typeof place === "object" ? place : {};
    if ($ref !== undefined && places[target] === undefined) {
      return $ref;
    }
  }
  return undefined;
}
