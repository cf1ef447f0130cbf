// Tells which members a Standard Schema never publishes. Its definition cannot, because it describes the input, in which
// an object may have any other member.

import { accepts, type StandardSchema, toJsonSchema } from "./standard/standard-schema.ts";

/** The parts of a Zod or Valibot schema that decide which members its output has. */
interface Structure {
  /** The members of an object that strips all others. */
  readonly members?: Readonly<Record<string, unknown>> | undefined;
  /** The schemas of which one produces the output. */
  readonly branches?: readonly unknown[] | undefined;
}

interface ZodDefinition {
  readonly type: string;
  readonly shape?: Structure["members"];
  readonly catchall?: unknown;
  readonly options?: readonly unknown[];
  readonly innerType?: unknown;
  readonly checks?: readonly { readonly _zod: { readonly def: { readonly check?: string } } }[];
}

interface ValibotSchema {
  readonly kind: string;
  readonly type: string;
  readonly entries?: Structure["members"];
  readonly options?: readonly unknown[];
  readonly wrapped?: unknown;
  readonly pipe?: readonly ValibotSchema[];
}

/** Whether no message has the member at `path`. A transform may add any member, so the answer is `false` behind one. */
export function isAlwaysStripped(schema: unknown, path: readonly string[]): boolean {
  const [name, ...rest] = path;
  if (name === undefined) {
    return false;
  }
  const { members, branches } = structureOf(schema);
  return members
    ? !Object.hasOwn(members, name) || isAlwaysStripped(members[name], rest)
    : (branches?.every((branch) => isAlwaysStripped(branch, path)) ?? false);
}

function structureOf(schema: unknown): Structure {
  const { _zod, "~standard": standard } = Object(schema);
  if (_zod) {
    return zodStructure(_zod.def);
  }
  if (standard?.vendor !== "valibot") {
    return {};
  }
  return "kind" in Object(schema)
    ? valibotStructure(schema as ValibotSchema)
    : { branches: [unwrapValibot(schema as StandardSchema)] };
}

/** Finds the schema that `toStandardJsonSchema` hides, unless a fallback or a later step of a pipe changes its output. */
function unwrapValibot(schema: StandardSchema): unknown {
  // The converter visits the root last. With "input", it stops at a transform, and with "ignore", it visits every step.
  const [first, last] = ["input", "ignore"].map((typeMode) => {
    let root: unknown;
    const overrideSchema = ({ valibotSchema }: { valibotSchema: unknown }): void => {
      root = valibotSchema;
    };
    const overrideAction = ({ valibotAction }: { valibotAction: ValibotSchema }): void => {
      root = keepsValue(valibotAction) ? root : undefined;
    };
    toJsonSchema(schema, { errorMode: "ignore", typeMode, overrideSchema, overrideAction });
    return root;
  });
  return first === last && !accepts(schema, Symbol()) ? first : undefined;
}

function keepsValue({ kind }: ValibotSchema): boolean {
  return kind === "validation" || kind === "metadata";
}

function zodStructure({ type, shape, catchall, options, innerType, checks = [] }: ZodDefinition): Structure {
  if (checks.some(({ _zod }) => _zod.def.check === "overwrite")) {
    return {};
  }
  if (type === "object") {
    return catchall ? {} : { members: shape };
  }
  if (type === "union") {
    return { branches: options };
  }
  return ["optional", "nullable", "readonly"].includes(type) ? { branches: [innerType] } : {};
}

function valibotStructure(schema: ValibotSchema): Structure {
  const { type, entries, options, wrapped, pipe } = schema;
  if ("fallback" in schema) {
    return {};
  }
  if (pipe) {
    const [first, ...steps] = pipe;
    return steps.every(keepsValue) ? { branches: [first] } : {};
  }
  if (type === "object") {
    return { members: entries };
  }
  if (type === "union" || type === "variant") {
    return { branches: options };
  }
  return ["optional", "nullable", "nullish"].includes(type) ? { branches: [wrapped] } : {};
}
