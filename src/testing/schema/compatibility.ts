import { isObject } from "../../lib/json.ts";
import { canRead } from "./avro-compatibility.ts";
import { toAvroType } from "./avro-types.ts";
import type { ParsedSchema } from "./definitions.ts";
import type { Json, JsonObject } from "./json.ts";

export type CompatibilityMode = "none" | "backward" | "forward" | "full";

const modeNames: Record<CompatibilityMode, string> = {
  none: "None",
  backward: "Backward",
  forward: "Forward",
  full: "Full",
};

export function parseMode(name: string): CompatibilityMode | undefined {
  const mode = name.toLowerCase();
  return Object.hasOwn(modeNames, mode) ? (mode as CompatibilityMode) : undefined;
}

export const modeName = (mode: CompatibilityMode): string => modeNames[mode];

/**
 * Returns the errors that a real broker reports for a schema change from `previous` to `next`. The list is empty if the
 * schemas are compatible.
 */
export function findIncompatibilities(previous: ParsedSchema, next: ParsedSchema, mode: CompatibilityMode): string[] {
  if (mode === "none") {
    return [];
  }
  if (previous.type !== next.type) {
    return ["Schema types must match (cannot change from Avro to JSON, etc.)"];
  }
  const before = previous.json;
  const after = next.json;
  if (before === undefined || after === undefined) {
    return [];
  }
  const rules = previous.type === "avro" ? avroRules : jsonRules;
  const backward = mode === "forward" ? [] : rules.backward(before, after);
  return backward.length > 0 || mode === "backward" ? backward : rules.forward(before, after);
}

const avroRules = {
  backward: (previous: Json, next: Json) =>
    canRead(toAvroType(next), toAvroType(previous))
      ? []
      : ["Reader schema cannot read data written with writer schema"],
  forward: (previous: Json, next: Json) =>
    canRead(toAvroType(previous), toAvroType(next)) ? [] : ["Old schema cannot read data written with new schema"],
};
const jsonRules = { backward: checkJsonBackward, forward: checkJsonForward };

// For JSON schemas, real brokers compare only the top-level properties.

function checkJsonBackward(previous: Json, next: Json): string[] {
  const oldProperties = propertiesOf(previous);
  const newProperties = propertiesOf(next);
  const wasRequired = requiredNamesOf(previous);
  const removed = wasRequired.filter((name) => !has(newProperties, name));
  const tightened = requiredNamesOf(next).filter((name) => has(oldProperties, name) && !wasRequired.includes(name));
  return [
    ...removed.map((name) => `Backward incompatible: removed required field '${name}'`),
    ...tightened.map((name) => `Backward incompatible: made optional field '${name}' required`),
    ...findChangedTypes(previous, next).map((name) => `Backward incompatible: changed type of field '${name}'`),
  ];
}

function checkJsonForward(previous: Json, next: Json): string[] {
  const added = requiredNamesOf(next).filter((name) => !has(propertiesOf(previous), name));
  return [
    ...added.map((name) => `Forward incompatible: added new required field '${name}'`),
    ...findChangedTypes(previous, next).map((name) => `Forward incompatible: changed type of field '${name}'`),
  ];
}

function findChangedTypes(previous: Json, next: Json): string[] {
  const before = propertiesOf(previous) ?? {};
  const after = propertiesOf(next) ?? {};
  const commonNames = Object.keys(before).filter((name) => Object.hasOwn(after, name));
  return commonNames.sort().filter((name) => {
    const [a, b] = [before[name], after[name]].map((property) => (isObject(property) ? property["type"] : undefined));
    return a !== undefined && b !== undefined && JSON.stringify(a) !== JSON.stringify(b);
  });
}

function propertiesOf(schema: Json): JsonObject | undefined {
  const value = isObject(schema) ? schema["properties"] : undefined;
  return isObject(value) ? value : undefined;
}

function requiredNamesOf(schema: Json): string[] {
  const value = isObject(schema) ? schema["required"] : undefined;
  return Array.isArray(value) ? value.filter((name) => typeof name === "string") : [];
}

function has(object: JsonObject | undefined, name: string): boolean {
  return object !== undefined && Object.hasOwn(object, name);
}
