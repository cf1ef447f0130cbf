import { classOf, isPlain } from "../../lib/cross-realm.ts";
import { syncResult } from "../../lib/user-callbacks.ts";

/** Looks at a value as JSON has it. Gives what consumers get of it, or what is wrong. */
export type Check = (value: unknown) => { readonly value?: unknown; readonly complaint?: string | undefined };

/** A schema of Zod, Valibot, ArkType and others, as https://standardschema.dev has it. `In`: what it takes. `Out`: what it makes of that. */
export interface StandardSchema<In = unknown, Out = In> {
  /** What it has for other libraries. */
  readonly "~standard": {
    /** Says whether a value fits, and what becomes of it. */
    readonly validate: (value: unknown) => unknown;
    /** Only for the compiler. */
    readonly types?: { readonly input: In; readonly output: Out } | undefined;
  };
}

/** What `validate` gives. */
interface Result {
  readonly value?: unknown;
  readonly issues?: readonly { readonly message: string; readonly path?: readonly unknown[] }[];
}

interface WithJsonSchema {
  readonly jsonSchema?: { input(options: { target: string }): object };
}

/** The most complaints that are told. */
const maxComplaints = 3;

export function isStandardSchema(schema: unknown): schema is StandardSchema {
  const canValidate = typeof (schema as Partial<StandardSchema> | undefined)?.["~standard"]?.validate === "function";
  return canValidate && !isConvertedToJsonSchema(schema as object);
}

/** `z.toJSONSchema()` returns a plain JSON Schema, with the Zod schema's `~standard` as a hidden property. */
function isConvertedToJsonSchema(schema: object): boolean {
  const property = Object.getOwnPropertyDescriptor(schema, "~standard");
  return isPlain(schema) && property?.enumerable === false && property.value?.vendor === "zod" && !("_zod" in schema);
}

/** The JSON Schema that it gives of itself. Not all libraries have that. */
export function jsonSchemaOf({ "~standard": standard }: StandardSchema): object | undefined {
  try {
    return (standard as WithJsonSchema).jsonSchema?.input({ target: "draft-2020-12" });
  } catch (cause) {
    const message = `"schema" has no JSON Schema, which "jsonSchema" may give: ${(cause as Error).message}`;
    throw new TypeError(message, { cause });
  }
}

const asynchronous = '"schema" must not be asynchronous: do such checks in the handler';

/** Zod is asynchronous only for values that get as far as such a check, so its definition is searched. */
function hasAsyncPart(part: unknown, seen: Set<unknown> = new Set()): boolean {
  if (typeof part !== "object" || part === null || seen.has(part)) {
    return classOf(part) === "AsyncFunction";
  }
  seen.add(part);
  const definition = (part as { _zod?: { def: object } })._zod?.def ?? part;
  // To read a default would call the user's function.
  return Object.keys(definition).some(
    (key) => key !== "defaultValue" && hasAsyncPart(Reflect.get(definition, key), seen),
  );
}

function isAsync(schema: StandardSchema): boolean {
  try {
    return "_zod" in schema
      ? hasAsyncPart(schema)
      : "then" in (syncResult(schema["~standard"].validate(undefined)) as object);
  } catch {
    return false;
  }
}

export function standardCheck(schema: StandardSchema): Check {
  if (isAsync(schema)) {
    throw new TypeError(asynchronous);
  }
  const standard = schema["~standard"];
  return (value) => {
    const result = syncResult(standard.validate(value)) as Result;
    if ("then" in result) {
      throw new TypeError(asynchronous);
    }
    const complaints = result.issues?.slice(0, maxComplaints).map(({ message, path = [] }) => {
      return `${["#", ...path.map(keyOf)].join("/")}: ${message}`;
    });
    return complaints ? { complaint: complaints.join("; ") } : { value: result.value };
  };
}

/** A part of a path is a key, or an object that has it. */
function keyOf(part: unknown): string {
  return String(typeof part === "object" && part !== null ? (part as { key: unknown }).key : part);
}
