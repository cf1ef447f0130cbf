import { type Container, isContainer, isJsonPrimitive, valueAt } from "./values.ts";

/** A date or bigint that JSON carries as a string. */
interface Conversion {
  readonly path: string[];
  readonly original: Date | bigint;
  readonly text: string;
}

/** What serializing and parsing a value would return, and the members that this converts. */
export interface JsonForm {
  readonly value: unknown;
  readonly conversions: readonly Conversion[];
}

interface CopyState {
  readonly isStandard: boolean;
  readonly path: (string | number)[];
  readonly conversions: Conversion[];
}

const unsupported = Symbol();
/** A deeper value may be cyclic, which `JSON.stringify` reports. */
const maxDepth = 100;

/**
 * The fast path for the usual messages. Returns `undefined` for anything but JSON data and valid dates. For a Standard
 * Schema, it also converts bigints.
 */
export function toSimpleJsonForm(input: unknown, isStandard: boolean): JsonForm | undefined {
  const conversions: Conversion[] = [];
  const value = copy(input, { isStandard, path: [], conversions });
  return value === unsupported ? undefined : { value, conversions };
}

/** Whether each converted member is in its place in `output`, either restored or as its string. */
export function isPreserved(conversions: JsonForm["conversions"], output: unknown): boolean {
  return conversions.every(({ path, original, text }) => {
    const member = valueAt(output, path);
    const areDates = member instanceof Date && original instanceof Date;
    return areDates ? member.getTime() === original.getTime() : member === original || member === text;
  });
}

function copy(value: unknown, state: CopyState): unknown {
  const { isStandard, path, conversions } = state;
  if (isJsonPrimitive(value)) {
    return value;
  }
  if ((isStandard && typeof value === "bigint") || value instanceof Date) {
    // Applications sometimes define `toJSON` for bigints.
    const text: unknown = "toJSON" in Object(value) ? (value as Date).toJSON(String(path.at(-1) ?? "")) : String(value);
    if (typeof text !== "string") {
      return unsupported;
    }
    conversions.push({ path: path.map(String), original: value, text });
    return text;
  }
  if (!isContainer(value) || Symbol.asyncIterator in value || path.length > maxDepth) {
    return unsupported;
  }
  if (Array.isArray(value)) {
    // `JSON.stringify` ignores the iterator of a subclass.
    return isStandard || value.constructor === Array ? copyItems(value, state) : unsupported;
  }
  return "rawJSON" in value ? unsupported : copyProperties(value, state);
}

function copyMember(member: unknown, key: string | number, state: CopyState): unknown {
  if (isJsonPrimitive(member)) {
    return member;
  }
  state.path.push(key);
  const copied = copy(member, state);
  state.path.pop();
  return copied;
}

function copyItems(items: unknown[], state: CopyState): unknown {
  const result: unknown[] = [];
  for (const item of items) {
    const copied = copyMember(item, result.length, state);
    if (copied === unsupported) {
      return unsupported;
    }
    result.push(copied);
  }
  return result;
}

function copyProperties(object: Container, state: CopyState): unknown {
  const result: Container = {};
  for (const key of Object.keys(object)) {
    const member = object[key];
    if (member === undefined) {
      continue;
    }
    const copied = copyMember(member, key, state);
    // Assigning `__proto__` would replace the prototype.
    if (copied === unsupported || key === "__proto__") {
      return unsupported;
    }
    result[key] = copied;
  }
  return result;
}
