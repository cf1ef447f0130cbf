import avsc from "avsc";
import { kindOf } from "../../lib/check.ts";
import { bytesIn, classOf } from "../../lib/cross-realm.ts";
import { type Budget, maxDepth, tooDeep, valueBudget } from "../limits.ts";
import { LongNumber, parseExact } from "../long-numbers.ts";
import { Buffer } from "./buffer.ts";
import type { Defaults } from "./definition.ts";
import {
  describeRejected,
  isInexact,
  isNumeral,
  isOtherLocalDay,
  logicalHint,
  logicalValue,
  mayBeDecimalBytes,
} from "./logical.ts";
import { Misfit, type NamedLogicalType, placed, type Writer } from "./types.ts";
import { allocationCost, costOfDefault } from "./value-cost.ts";

const { ArrayType, BytesType, DoubleType, EnumType, FixedType, FloatType, LogicalType, MapType } = avsc.types;
const { RecordType, StringType, WrappedUnionType } = avsc.types;

/** A field of a value that is not in its record's schema. */
export interface UnknownField {
  readonly record: string;
  readonly field: string;
}

/** A value that was encoded, but possibly not as its sender meant it. */
export interface Ambiguity {
  /** A `Date` whose local day differs from its UTC day, or a string that was read as the bytes of a decimal. */
  readonly kind: "local-day" | "decimal-bytes";
  /** Describes the field. It has no array indexes or map keys, so that one field causes one warning. */
  readonly field: string;
}

/** The state of one conversion. Unknown fields are collected in `unknown`, or rejected if `strict` is set. */
interface Taking {
  readonly defaults: Defaults;
  readonly strict: boolean;
  /** Set if the value is parsed JSON, in which bytes are represented as strings of code points 0 to 255. */
  readonly json: { readonly origin: JsonOrigin; readonly values: Budget } | undefined;
  /** Current nesting depth, in records. */
  depth: number;
  /**
   * Caches conversion attempts by object and union branch. Without the cache, a recursive union would repeat the
   * attempts at every nesting level.
   */
  attempts: Map<unknown, Map<avsc.Type, ConversionAttempt>> | undefined;
  readonly unknown: UnknownField[];
  readonly ambiguities: Ambiguity[];
  /** The names of the innermost record and field that are being converted. */
  record: string | undefined;
  field: string | undefined;
  /** Whether a conversion was lossy or ambiguous, such as a rounded number or a string parsed as a date. */
  isInexact: boolean;
}

/**
 * The source of a JSON value, which determines how unions and decimals are read:
 *
 * - `"any"`: Avro's JSON encoding or any other JSON; union wrappers are preferred.
 * - `"dump"`: like `"any"`, but written by the CLI, so any string other than a number is the bytes of a decimal.
 * - `"plain"`: JSON without union wrappers.
 */
export type JsonOrigin = "any" | "dump" | "plain";

/** JSON text to be encoded as Avro. The constructor throws a `SyntaxError` for invalid JSON. */
export class JsonValue {
  readonly parsed: unknown;
  readonly origin: JsonOrigin;
  readonly length: number;
  /** Called after encoding, for each string that was assumed to be the bytes of a decimal. */
  readonly onDecimalBytes: ((field: string) => void) | undefined;

  constructor(text: string, origin: JsonOrigin, onDecimalBytes?: (field: string) => void) {
    this.parsed = parseExact(text, (digits) => new LongNumber(digits));
    this.origin = origin;
    this.length = text.length;
    this.onDecimalBytes = onDecimalBytes;
  }
}

/**
 * Converts an application value to the form that the writer accepts, and lists the omitted fields and ambiguous values.
 * Throws a `TypeError` with the path of a mismatch.
 */
export function writable(
  { type, defaults }: Writer,
  value: unknown,
  strict: boolean,
): { value: unknown; unknown: UnknownField[]; ambiguities: Ambiguity[] } {
  const isJson = value instanceof JsonValue;
  const json = isJson ? { origin: value.origin, values: valueBudget(value.length) } : undefined;
  const taking: Taking = {
    defaults,
    strict,
    json,
    depth: 0,
    attempts: undefined,
    unknown: [],
    ambiguities: [],
    record: undefined,
    field: undefined,
    isInexact: false,
  };
  return {
    value: fitted(type, isJson ? value.parsed : value, taking),
    unknown: taking.unknown,
    ambiguities: taking.ambiguities,
  };
}

function fitted(type: avsc.Type, given: unknown, taking: Taking): unknown {
  if (type instanceof WrappedUnionType) {
    return fittedBranch(type, given, taking);
  }
  if (type instanceof LogicalType) {
    return fittedLogical(type as NamedLogicalType, given, taking);
  }
  if (type instanceof ArrayType && Array.isArray(given)) {
    return given.map((item, i) => fittedPart(type.itemsType, item, i, taking));
  }
  const entries = entriesOf(given);
  if (type instanceof MapType && entries) {
    return Object.fromEntries(
      entries.map(([name, inner]) => [name, fittedPart(type.valuesType, inner, String(name), taking)]),
    );
  }
  if (type instanceof RecordType && entries) {
    return fittedRecord(type, given, entries, taking);
  }
  const value = scalar(type, given, taking);
  // avsc's built-in types throw when they inspect a bigint.
  const isOther = type instanceof MapType || type instanceof RecordType || (typeof value === "bigint" && !isLong(type));
  if (isOther || !type.isValid(value) || isChanged(type, value, taking)) {
    throw new Misfit([], `must be ${type.toString()}, received ${kindBeside(given, type)}`);
  }
  return value;
}

/** Converts an array item, map value or record field, and prepends `step` to the path of any mismatch error. */
function fittedPart(type: avsc.Type, given: unknown, step: string | number, taking: Taking): unknown {
  try {
    return fitted(type, given, taking);
  } catch (error) {
    throw placed(error, step);
  }
}

function fittedLogical(type: NamedLogicalType, given: unknown, taking: Taking): unknown {
  const value = logicalValue(type, given);
  taking.isInexact ||= isInexact(type, given);
  try {
    if (typeof value === "string" && type.attributes.logicalType === "decimal") {
      checkDecimalBytes(type, value, taking);
    } else if (isOtherLocalDay(type, given)) {
      addAmbiguity("local-day", taking);
    }
    return fitted(type.underlyingType, value, taking);
  } catch (error) {
    const hint = logicalHint(type);
    throw error instanceof Misfit && hint !== undefined
      ? new Misfit(
          [],
          `must be ${hint} (Avro type ${type.underlyingType.toString()}), received ${describeRejected(type, given)}`,
        )
      : error;
  }
}

/** Throws unless a string that is not a valid amount can be read as the bytes of a decimal. */
function checkDecimalBytes(type: NamedLogicalType, text: string, taking: Taking): void {
  const origin = taking.json?.origin;
  if (origin === "any" && mayBeDecimalBytes(type, text)) {
    addAmbiguity("decimal-bytes", taking);
  } else if (origin !== "dump" || isNumeral(text)) {
    throw new Misfit([], "is not a decimal");
  }
}

function addAmbiguity(kind: Ambiguity["kind"], { ambiguities, record = "the record", field }: Taking): void {
  ambiguities.push({ kind, field: field === undefined ? "the value" : `field "${field}" of ${record}` });
}

function scalar(type: avsc.Type, given: unknown, taking: Taking): unknown {
  if (type instanceof BytesType || type instanceof FixedType) {
    const isText = taking.json !== undefined && typeof given === "string" && /^[\0-\xff]*$/.test(given);
    taking.isInexact ||= isText;
    return isText ? Buffer.from(given, "latin1") : bufferOf(given);
  }
  if (given instanceof LongNumber) {
    return Number(given.text);
  }
  // JSON does not distinguish integers from floats, so a large integer is valid as a float or a double.
  return taking.json && typeof given === "bigint" && (type instanceof DoubleType || type instanceof FloatType)
    ? Number(given)
    : given;
}

/** Whether the value would not survive a round trip, which avsc does not check. */
function isChanged(type: avsc.Type, value: unknown, taking: Taking): boolean {
  if (type instanceof FloatType) {
    const float = Math.fround(value as number);
    taking.isInexact ||= !Object.is(float, value);
    return Number.isFinite(value) && !Number.isFinite(float);
  }
  // Only floats and doubles have -0.
  taking.isInexact ||= Object.is(value, -0) && !(type instanceof DoubleType);
  return type instanceof StringType
    ? !(value as string).isWellFormed()
    : type instanceof EnumType && !type.symbols.includes(value as string);
}

function isLong({ typeName }: avsc.Type): boolean {
  return typeName === "abstract:long";
}

/** Returns the entries of an object or a Map, or `undefined` for any other value. */
function entriesOf(given: unknown): [unknown, unknown][] | undefined {
  const kind = typeof given === "object" ? classOf(given) : "";
  return kind === "Map"
    ? [...(given as Map<unknown, unknown>)]
    : kind === "Object"
      ? Object.entries(given as object)
      : undefined;
}

function fittedRecord(
  type: avsc.types.RecordType,
  given: unknown,
  entries: [unknown, unknown][],
  taking: Taking,
): unknown {
  const { defaults, strict, unknown, record: outerRecord, field: outerField } = taking;
  if (++taking.depth > maxDepth) {
    throw tooDeep();
  }
  // Read from the object itself, because its entries do not include class getters.
  const members = classOf(given) === "Map" ? Object.fromEntries(entries) : (given as Record<string, unknown>);
  for (const [field, value] of entries) {
    // For a name such as `constructor`, avsc returns the member of `Object.prototype`.
    if (value !== undefined && type.field(String(field))?.type === undefined) {
      if (strict) {
        throw new Misfit([String(field)], `is not a field of ${type.name ?? "the record"}`);
      }
      unknown.push({ record: type.name ?? "the record", field: String(field) });
    }
  }
  const record: Record<string, unknown> = {};
  taking.record = type.name;
  for (const field of type.fields) {
    const member = members[field.name];
    // Ignore members inherited from `Object.prototype`, such as `constructor`.
    const value = member === Object.prototype[field.name as keyof object] ? undefined : member;
    const fallback: unknown = value === undefined ? field.defaultValue() : undefined;
    taking.json?.values.spend(fallback === undefined ? allocationCost : costOfDefault(fallback));
    if (value !== undefined || (fallback === undefined && !defaults.has(field))) {
      taking.field = field.name;
      record[field.name] = fittedPart(field.type, value, field.name, taking);
    } else if (defaults.has(field)) {
      record[field.name] = defaults.get(field)?.();
    }
  }
  taking.record = outerRecord;
  taking.field = outerField;
  taking.depth--;
  return record;
}

/**
 * Selects the first union branch that can represent the value without loss, or else the first that can represent it at
 * all. A value can also specify its branch, as in Avro's JSON encoding: `{ int: 5 }`. A specified branch takes priority
 * over a lossy match. If the union is ambiguous, it also takes priority over a lossless match.
 */
function fittedBranch(union: avsc.types.WrappedUnionType, given: unknown, taking: Taking): unknown {
  const named = typeof given === "object" ? namedBranch(union, given) : undefined;
  const isContested = named !== undefined || union.types.length > (union.types.some(isNull) ? 2 : 1);
  if (isContested && typeof given === "object") {
    taking.attempts ??= new Map();
  }
  const asNamed = named && attempt(named.branch, named.value, taking);
  const prefersNames = () => (taking.json ? taking.json.origin !== "plain" : isAmbiguous(union));
  if (asNamed?.value !== undefined && named?.isFull && prefersNames()) {
    return take(asNamed, taking);
  }
  // A missing value becomes null if the union allows it.
  const value = given === undefined && union.types.some(isNull) ? null : given;
  // Skip branches that cannot match: failed attempts are expensive, and most unions consist of null and one other type.
  const branches = union.types.filter((branch) => isNull(branch) === (value === null));
  const attempts = branches.map((branch) => attempt(branch, value, taking));
  const fits = attempts.filter((one) => one.value !== undefined);
  const exact = fits.find(({ unknown, isInexact }) => unknown.length === 0 && !isInexact);
  // If the value specifies a branch, ignore other branches that would match only by omitting fields.
  const inexact = fits.find(({ unknown }) => unknown.length === 0) ?? (asNamed ? undefined : fits[0]);
  const best = exact ?? (asNamed?.value !== undefined ? asNamed : inexact);
  if (best) {
    return take(best, taking);
  }
  // Report the branch that matched deepest, which is probably the intended one.
  const misfits = [asNamed, ...attempts].flatMap((one) => one?.misfit ?? []);
  const deepest = misfits.sort((a, b) => b.path.length - a.path.length)[0];
  // The error of a logical type explains more than the list of branches does.
  const isLogical = branches.length === 1 && branches[0] instanceof LogicalType;
  throw deepest && (deepest.path.length > 0 || asNamed?.misfit || isLogical)
    ? deepest
    : new Misfit([], `must be ${union.toString()}, received ${kindOf(given)}`);
}

function isNull({ typeName }: avsc.Type): boolean {
  return typeName === "null";
}

interface ConversionAttempt {
  /** The converted value; `undefined` on a mismatch. */
  readonly value: unknown;
  readonly misfit: Misfit | undefined;
  /** The fields that the conversion omits. */
  readonly unknown: readonly UnknownField[];
  readonly ambiguities: readonly Ambiguity[];
  readonly isInexact: boolean;
}

function attempt(branch: avsc.Type, given: unknown, taking: Taking): ConversionAttempt {
  const { attempts } = taking;
  if (!attempts || typeof given !== "object") {
    return convert(branch, given, taking);
  }
  const byBranch = attempts.get(given) ?? new Map<avsc.Type, ConversionAttempt>();
  attempts.set(given, byBranch);
  const result = byBranch.get(branch) ?? convert(branch, given, taking);
  byBranch.set(branch, result);
  return result;
}

function convert(branch: avsc.Type, given: unknown, taking: Taking): ConversionAttempt {
  const within: Taking = { ...taking, unknown: [], ambiguities: [], isInexact: false };
  try {
    const inner = fitted(branch, given, within);
    const value = inner === null ? null : { [branch.branchName as string]: inner };
    return {
      value,
      misfit: undefined,
      unknown: within.unknown,
      ambiguities: within.ambiguities,
      isInexact: within.isInexact,
    };
  } catch (error) {
    if (!(error instanceof Misfit)) {
      throw error;
    }
    return { value: undefined, misfit: error, unknown: [], ambiguities: [], isInexact: false };
  }
}

/** Returns the value of a conversion attempt, and records its omitted fields, ambiguities and any loss of precision. */
function take({ value, unknown, ambiguities, isInexact }: ConversionAttempt, taking: Taking): unknown {
  for (const field of unknown) {
    taking.unknown.push(field);
  }
  for (const ambiguity of ambiguities) {
    taking.ambiguities.push(ambiguity);
  }
  taking.isInexact ||= isInexact;
  return value;
}

/**
 * Returns the union branch that a single-key object specifies. `isFull` is set if the key is the branch's full name.
 */
function namedBranch(
  union: avsc.types.WrappedUnionType,
  given: unknown,
): { branch: avsc.Type; value: unknown; isFull: boolean } | undefined {
  const [[name, value] = [], ...more] = entriesOf(given) ?? [];
  if (typeof name !== "string" || more.length > 0) {
    return undefined;
  }
  const full = union.types.find(({ branchName }) => branchName === name);
  const branch = full ?? union.types.find(({ branchName }) => branchName?.endsWith(`.${name}`));
  return branch && { branch, value, isFull: branch === full };
}

// biome-ignore format: a table
const kinds: Record<string, string> = {
  int: "number", long: "number", "abstract:long": "number", float: "number", double: "number",
  string: "string", enum: "string", bytes: "bytes", fixed: "bytes", map: "object", record: "object", error: "object",
};

/** Whether two branches of a union have the same JavaScript type. If so, avsc wraps values with the branch name. */
function isAmbiguous({ types }: avsc.types.WrappedUnionType): boolean {
  const found = types.map((type) => {
    const { typeName } = type instanceof LogicalType ? type.underlyingType : type;
    return kinds[typeName] ?? typeName;
  });
  return new Set(found).size < found.length;
}

const numeric: readonly string[] = ["int", "abstract:long", "float", "double"];

function kindBeside(found: unknown, { typeName }: avsc.Type): string {
  return (typeof found === "number" || found instanceof LongNumber) && numeric.includes(typeName)
    ? "a number that this type cannot represent"
    : kindOf(found);
}

/** Wraps binary data in a Buffer, because avsc only accepts Buffers. Returns any other value unchanged. */
function bufferOf(given: unknown): unknown {
  const bytes = bytesIn(given);
  return bytes ? Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength) : given;
}
