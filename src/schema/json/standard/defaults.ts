import { classOf, isPlainObject } from "../../../lib/cross-realm.ts";
import { isObject, stringifyWithBigints } from "../../../lib/json.ts";
import { mapSubschemas } from "../definition.ts";
import { type Container, memberOf } from "./values.ts";

// Handles the default values of Standard Schemas. A generated default, such as a random ID or the current time, would
// change the definition on every start and the decoded value on every delivery attempt. Libraries do not mark defaults
// as generated, so this module evaluates the schema twice and compares the results.

const dayMs = 86_400_000;

function isGenerated(first: unknown, second: unknown): boolean {
  return stringifyWithBigints(first) !== stringifyWithBigints(second) || hasCurrentTime(first);
}

/**
 * Checks whether a value contains a timestamp within one day of the current time. Evaluating the schema twice does not
 * reliably detect a default of the current time, because consecutive clock readings are often equal.
 */
function hasCurrentTime(value: unknown): boolean {
  const isNow = (ms: number) => Math.abs(ms - Date.now()) < dayMs;
  if (typeof value === "number" || typeof value === "bigint" || classOf(value) === "Date") {
    return isNow(Number(value)) || isNow(Number(value) * 1_000);
  }
  if (typeof value === "string") {
    return /^\d{4}-\d\d-\d\d/.test(value) && isNow(Date.parse(value));
  }
  return typeof value === "object" && value !== null && Object.values(value).some(hasCurrentTime);
}

/** Removes generated defaults from a JSON Schema. `secondSchema` is a second conversion of the same Standard Schema. */
export function withoutGeneratedDefaults(schema: unknown, secondSchema: unknown): unknown {
  if (!isObject(schema) || !isObject(secondSchema)) {
    return schema;
  }
  const members = Object.entries(schema)
    .filter(([keyword, value]) => keyword !== "default" || !isGenerated(value, secondSchema[keyword]))
    .map(([keyword, value]) => [
      keyword,
      mapSubschemas(keyword, value, (subschema, ...path) =>
        withoutGeneratedDefaults(subschema, path.reduce(memberOf, secondSchema)),
      ),
    ]);
  return Object.fromEntries(members);
}

/** Returns the names of a JSON Schema's optional properties. A schema without any has no defaults. */
export function findOptionalNames(schema: unknown, found: Set<string> = new Set()): ReadonlySet<string> {
  if (typeof schema === "object" && schema !== null) {
    const { properties, required } = schema as { properties?: object; required?: unknown };
    for (const name of Object.keys(properties ?? {})) {
      if (!(Array.isArray(required) && required.includes(name))) {
        found.add(name);
      }
    }
    for (const part of Object.values(schema)) {
      findOptionalNames(part, found);
    }
  }
  return found;
}

type Path = (string | number)[];
type OnAdded = (input: Container, output: Container, path: Path, key: string) => void;

const isObjectOrArray = (value: unknown): value is Container => typeof value === "object" && value !== null;

/** Calls `onAdded` for each property that the schema has added to `input`, with the path of its parent object. */
function forEachAdded(input: unknown, output: unknown, onAdded: OnAdded, path: Path = []): void {
  if (input === output || !isObjectOrArray(input) || !isObjectOrArray(output)) {
    return;
  }
  if (Array.isArray(output)) {
    for (let i = 0; i < output.length; i++) {
      descend(input, output, i, onAdded, path);
    }
    return;
  }
  for (const key in output) {
    if (input[key] !== undefined) {
      descend(input, output, key, onAdded, path);
    } else if (isPlainObject(input) && isPlainObject(output)) {
      onAdded(input, output, path, key);
    }
  }
}

function descend(input: Container, output: Container, key: string | number, onAdded: OnAdded, path: Path): void {
  if (typeof output[key] === "object") {
    path.push(key);
    forEachAdded(input[key], output[key], onAdded, path);
    path.pop();
  }
}

/**
 * Replaces the default values in `output` with copies, because a schema returns the same default object for every
 * message and a handler may mutate it.
 */
export function detachDefaults(input: unknown, output: unknown): void {
  forEachAdded(input, output, (_, parent, __, key) => {
    // Unlike an assignment, `Reflect.set` does not throw for the frozen objects that `readonly()` schemas return.
    Reflect.set(parent, key, deepCopy(parent[key], new Set()));
  });
}

function deepCopy(value: unknown, ancestors: ReadonlySet<unknown>): unknown {
  if (!(Array.isArray(value) || isPlainObject(value)) || ancestors.has(value)) {
    return value;
  }
  const copyPart = (part: unknown) => deepCopy(part, new Set(ancestors).add(value));
  if (Array.isArray(value)) {
    return value.map(copyPart);
  }
  const copy = Object.fromEntries(Object.entries(value).map(([key, part]) => [key, copyPart(part)]));
  // The instances of libraries such as big.js look like plain objects, but inherit methods.
  return Object.setPrototypeOf(copy, Object.getPrototypeOf(value) ?? Object.prototype);
}

/**
 * Adds the generated defaults of `output` to the JSON in `text`, so that every consumer and delivery attempt sees the
 * same values. `outputOf` validates JSON text and returns the schema's output, or `undefined` if validation fails.
 * A member that is not among the schema's `optionalNames` comes from a later step of a pipe, or from a transform.
 */
export function withGeneratedDefaults(
  text: string,
  input: unknown,
  output: unknown,
  outputOf: (text: string) => unknown,
  optionalNames: ReadonlySet<string> | undefined,
): string {
  let secondOutput: unknown;
  let hasAdded = false;
  const overwritten = new Map<string, boolean>();

  /** Whether a transform sets the member to the current time even if the input has it, which a default does not. */
  function isOverwritten(parent: Container, path: Path, key: string): boolean {
    if (optionalNames?.has(key) === false && !overwritten.has(key)) {
      parent[key] = "marker";
      const probed = outputOf(stringifyWithBigints(input) as string);
      delete parent[key];
      overwritten.set(key, hasCurrentTime([...path, key].reduce(memberOf, probed)));
    }
    return overwritten.get(key) ?? false;
  }

  forEachAdded(input, output, (inputParent, outputParent, path, key) => {
    secondOutput ??= outputOf(text);
    const repeated = [...path, key].reduce(memberOf, secondOutput);
    if (isGenerated(outputParent[key], repeated) && !isOverwritten(inputParent, path, key)) {
      inputParent[key] = outputParent[key];
      hasAdded = true;
    }
  });
  if (!hasAdded) {
    return text;
  }
  // Keep the original text if adding the defaults changes the output, as happens when a default is transformed twice.
  const completed = stringifyWithBigints(input) as string;
  return stringifyWithBigints(outputOf(completed)) === stringifyWithBigints(output) ? completed : text;
}
