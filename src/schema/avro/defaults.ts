import type avsc from "avsc";
import { isObject, stringifyWithBigints } from "../../lib/json.ts";
import { isWrapped, type TimeTypes, withTimeString } from "./time-strings.ts";

/** Creates a default. Each message needs its own, because applications modify decoded values. */
type Factory = () => unknown;

/** Factories for the field defaults. */
export type Defaults = ReadonlyMap<avsc.types.Field, Factory>;

interface Context {
  /** The defaults of the schema, as JSON. */
  readonly declared: ReadonlyMap<avsc.types.Field, unknown>;
  /** The fields whose defaults are being compiled. */
  readonly enclosing: readonly avsc.types.Field[];
  readonly times: TimeTypes | undefined;
}

/** Throws for an invalid default. */
export function compileDefaults(declared: Context["declared"], times?: TimeTypes): Defaults {
  const context: Context = { declared, enclosing: [], times };
  return new Map([...declared.keys()].map((field) => [field, compileField(field, context)]));
}

function compileField(field: avsc.types.Field, { declared, enclosing, times }: Context): Factory {
  const json = declared.get(field);
  if (json === undefined || enclosing.includes(field)) {
    throw new Error(`incompatible field default: it needs a value for "${field.name}"`);
  }
  const context = { declared, enclosing: [...enclosing, field], times };
  try {
    return compile(field.type, json, context);
  } catch (error) {
    // avsc reads an invalid default of a record, such as "" or [], as {}. Schemas that rely on this must still load.
    const acceptsEmpty = (type: avsc.Type) => isRecord(type) && type.fields.every((member) => declared.has(member));
    if (json !== null && !isObject(json) && [field.type, ...branchesOf(field.type)].some(acceptsEmpty)) {
      return compile(field.type, {}, context);
    }
    throw error;
  }
}

/** At every level, a union takes its first branch that matches. A large integer prefers one that does not round it. */
function compile(type: avsc.Type, json: unknown, context: Context): Factory {
  const rank = (branch: avsc.Type) => Number(typeof json === "bigint" && isFloating(branch));
  for (const branch of branchesOf(type).toSorted((a, b) => rank(a) - rank(b))) {
    try {
      const create = compile(branch, json, context);
      return isWrapped(context.times, type, branch) ? () => branch.wrap(create()) : create;
    } catch {
      // Try the next branch.
    }
  }
  if ("itemsType" in type && Array.isArray(json)) {
    const items = json.map((item) => compile(type.itemsType as avsc.Type, item, context));
    return () => items.map((create) => create());
  }
  if ("valuesType" in type && isObject(json)) {
    const keys = Object.keys(json).filter((key) => hasMember(json, key));
    const entries = keys.map((key) => [key, compile(type.valuesType as avsc.Type, json[key], context)] as const);
    return () => Object.fromEntries(entries.map(([key, create]) => [key, create()]));
  }
  if (isRecord(type) && isObject(json)) {
    const members = type.fields.map((field) =>
      hasMember(json, field.name) ? compile(field.type, json[field.name], context) : compileField(field, context),
    );
    return () => new type.recordConstructor(...members.map((create) => create()));
  }
  return compileScalar(type, json, context);
}

function compileScalar(type: avsc.Type, json: unknown, { times }: Context): Factory {
  // JSON text would turn Infinity into null.
  if (isFloating(type) && (typeof json === "number" || typeof json === "bigint")) {
    return () => Number(json);
  }
  try {
    const parsed: unknown = typeof json === "bigint" ? type.clone(json) : type.fromString(JSON.stringify(json));
    const value = withTimeString(times, type, parsed);
    return isObject(value) ? () => type.clone(value, {}) : () => value;
  } catch {
    throw new Error(`incompatible field default ${stringifyWithBigints(json)} for ${type}`);
  }
}

/** The registered definition omits members that are `undefined`. */
function hasMember(json: Record<string, unknown>, name: string): boolean {
  return Object.hasOwn(json, name) && json[name] !== undefined;
}

const branchesOf = (type: avsc.Type): readonly avsc.Type[] =>
  (type as Partial<avsc.types.WrappedUnionType>).types ?? [];
const isRecord = (type: avsc.Type): type is avsc.types.RecordType => "fields" in type;
const isFloating = ({ typeName }: avsc.Type): boolean => typeName === "float" || typeName === "double";
