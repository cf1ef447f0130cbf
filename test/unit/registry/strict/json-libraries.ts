// Writes one model of a schema as JSON Schema, and with Zod, Valibot and ArkType.

import { toStandardJsonSchema } from "@valibot/to-json-schema";
import { type Type, type } from "arktype";
import * as v from "valibot";
import { z } from "zod";

export interface Field {
  name: string;
  node: Node;
  presence: "required" | "optional" | { default: unknown };
}

export type Node =
  | { kind: "leaf"; name: string }
  | { kind: "enum"; values: string[] }
  | { kind: "object"; fields: Field[]; unknownKeys: "default" | "rejected" | "kept" }
  | { kind: "array"; item: Node; max: number }
  | { kind: "record" | "nullable"; item: Node }
  | { kind: "tuple"; items: Node[]; isOpen: boolean }
  | { kind: "union"; items: Node[]; isExclusive: boolean };

export interface Library<S = unknown> {
  /** A name that starts with `omitted` has a rule that the definition lacks, and one with `untyped` has no type in it. */
  leaves: Record<string, S>;
  build(node: Exclude<Node, { kind: "leaf" }>, build: (node: Node) => S): S;
  finish?(schema: S): object;
}

const isShort = (text: string) => text.length < 4;
const shapeOf = <S>(fields: Field[], toEntry: (field: Field) => [string, S]) => Object.fromEntries(fields.map(toEntry));

const jsonSchema: Library<object> = {
  // biome-ignore format: a table
  leaves: {
    string: { type: "string" }, min1: { type: "string", minLength: 1 }, max3: { type: "string", maxLength: 3 },
    lower: { type: "string", pattern: "^[a-z]*$" }, letters: { type: "string", pattern: "^[A-Za-z]*$" },
    email: { type: "string", format: "email" }, date: { type: "string", format: "date" }, uri: { type: "string", format: "uri" },
    number: { type: "number" }, integer: { type: "integer" }, positive: { type: "number", exclusiveMinimum: 0 },
    natural: { type: "integer", minimum: 0 }, max12: { type: "number", maximum: 12 }, even: { type: "integer", multipleOf: 2 },
    boolean: { type: "boolean" }, constant: { const: "abc" }, scalar: { type: ["string", "number"] }, any: {},
    notNull: { not: { type: "null" } }, unique: { type: "array", uniqueItems: true }, list: { type: "array" },
  },
  build(node, build) {
    switch (node.kind) {
      case "enum":
        return { enum: node.values };
      case "object":
        return {
          type: "object",
          properties: shapeOf(node.fields, ({ name, node }) => [name, build(node)]),
          required: node.fields.filter(({ presence }) => presence === "required").map(({ name }) => name),
          ...(node.unknownKeys !== "default" && { additionalProperties: node.unknownKeys === "kept" }),
        };
      case "array":
        return { type: "array", items: build(node.item), maxItems: node.max };
      case "record":
        return { type: "object", additionalProperties: build(node.item) };
      case "nullable":
        return { anyOf: [build(node.item), { type: "null" }] };
      case "tuple": {
        const length = !node.isOpen && { items: false, minItems: node.items.length };
        return { type: "array", prefixItems: node.items.map(build), ...length };
      }
      case "union":
        return { [node.isExclusive ? "oneOf" : "anyOf"]: node.items.map(build) };
    }
  },
};

/** Draft 7 asserts formats, and has another keyword for tuples. */
const jsonSchema7: Library<object> = {
  ...jsonSchema,
  build: (node, build) =>
    node.kind === "tuple"
      ? { type: "array", items: node.items.map(build), additionalItems: node.isOpen }
      : jsonSchema.build(node, build),
  finish: (schema) => ({ $schema: "http://json-schema.org/draft-07/schema#", ...schema }),
};

const zod: Library<z.ZodType> = {
  // biome-ignore format: a table
  leaves: {
    string: z.string(), min1: z.string().min(1), max3: z.string().max(3), lower: z.string().regex(/^[a-z]*$/),
    https: z.string().startsWith("https"), email: z.email(), uuid: z.uuid(), uuid4: z.uuidv4(), guid: z.guid(), url: z.url(),
    ipv6: z.ipv6(), jwt: z.jwt(), base64: z.base64(), day: z.iso.date(), time: z.iso.datetime(),
    offset: z.iso.datetime({ offset: true }), millis: z.iso.datetime({ precision: 3 }), number: z.number(), int: z.int(),
    int32: z.int32(), positive: z.number().positive(), boolean: z.boolean(), literal: z.literal("abc"),
    coercedNumber: z.coerce.number(), coercedString: z.coerce.string(), coercedBoolean: z.coerce.boolean(),
    fallbackString: z.string().catch(""), fallbackInt: z.int().catch(0),
    untypedDate: z.date(), untypedBigint: z.bigint(), untyped: z.unknown(), untypedCoercedDate: z.coerce.date(),
    omittedRefine: z.string().refine(isShort), omittedTrim: z.string().trim().max(3), omittedPipe: z.string().pipe(z.email()),
    omittedTransform: z.number().transform((n) => n * 100), omittedCents: z.number().multipleOf(0.01),
    omittedProtocol: z.httpUrl(), omittedFormat: z.url().startsWith("https"),
  },
  build(node, build) {
    switch (node.kind) {
      case "enum":
        return z.enum(node.values);
      case "object": {
        const shape = shapeOf(node.fields, ({ name, node, presence }): [string, z.ZodType] => {
          const field = build(node);
          return [
            name,
            presence === "required"
              ? field
              : presence === "optional"
                ? field.optional()
                : field.default(presence.default),
          ];
        });
        return { default: z.object, rejected: z.strictObject, kept: z.looseObject }[node.unknownKeys](shape);
      }
      case "array":
        return z.array(build(node.item)).max(node.max);
      case "record":
        return z.record(z.string(), build(node.item));
      case "nullable":
        return build(node.item).nullable();
      case "tuple": {
        const items = node.items.map(build) as [z.ZodType];
        return node.isOpen ? z.tuple(items, z.string()) : z.tuple(items);
      }
      case "union":
        return (node.isExclusive ? z.xor : z.union)(node.items.map(build));
    }
  },
};

const valibot: Library<v.GenericSchema> = {
  // biome-ignore format: a table
  leaves: {
    string: v.string(), min1: v.pipe(v.string(), v.nonEmpty()), max3: v.pipe(v.string(), v.maxLength(3)),
    min3: v.pipe(v.string(), v.minLength(3)), lower: v.pipe(v.string(), v.regex(/^[a-z]*$/)),
    https: v.pipe(v.string(), v.startsWith("https")), httpsUrl: v.pipe(v.string(), v.startsWith("https"), v.url()),
    email: v.pipe(v.string(), v.email()), uuid: v.pipe(v.string(), v.uuid()), url: v.pipe(v.string(), v.url()),
    base64: v.pipe(v.string(), v.base64()), day: v.pipe(v.string(), v.isoDate()), time: v.pipe(v.string(), v.isoTimestamp()),
    number: v.number(), int: v.pipe(v.number(), v.integer()), natural: v.pipe(v.number(), v.minValue(0)),
    boolean: v.boolean(), literal: v.literal("abc"), fallback: v.fallback(v.string(), ""),
    untypedDate: v.date(), untypedBigint: v.bigint(), untyped: v.unknown(),
    omittedCheck: v.pipe(v.string(), v.check(isShort)), omittedIp: v.pipe(v.string(), v.ip()),
    omittedTrim: v.pipe(v.string(), v.trim(), v.maxLength(3)),
  },
  build(node, build) {
    switch (node.kind) {
      case "enum":
        return v.picklist(node.values);
      case "object": {
        const shape = shapeOf(node.fields, ({ name, node, presence }): [string, v.GenericSchema] => {
          const field = build(node);
          return [
            name,
            presence === "required"
              ? field
              : presence === "optional"
                ? v.optional(field)
                : v.optional(field, () => presence.default),
          ];
        });
        return { default: v.object(shape), rejected: v.strictObject(shape), kept: v.looseObject(shape) }[
          node.unknownKeys
        ];
      }
      case "array":
        return v.pipe(v.array(build(node.item)), v.maxLength(node.max));
      case "record":
        return v.record(v.string(), build(node.item));
      case "nullable":
        return v.nullable(build(node.item));
      case "tuple":
        return node.isOpen ? v.tupleWithRest(node.items.map(build), v.string()) : v.strictTuple(node.items.map(build));
      case "union":
        return v.union(node.items.map(build));
    }
  },
  finish: toStandardJsonSchema,
};

// biome-ignore format: a table
const arkLeaves = {
  string: "string", min1: "string > 0", min3: "string >= 3", max3: "string <= 3", lower: "/^[a-z]*$/", email: "string.email",
  uuid: "string.uuid", url: "string.url", json: "string.json", time: "string.date.iso", number: "number",
  int: "number.integer", positive: "number > 0", even: "number % 2", boolean: "boolean", literal: "'abc'",
  untypedDate: "Date", untypedBigint: "bigint", untyped: "unknown", omittedTrim: "string.trim",
};

const arktype: Library<Type> = {
  leaves: Object.fromEntries(Object.entries(arkLeaves).map(([name, text]) => [name, type.raw(text) as Type])),
  build(node, build) {
    switch (node.kind) {
      case "enum":
        return type.enumerated(...node.values);
      case "object": {
        const shape = shapeOf(node.fields, ({ name, node, presence }): [string, unknown] =>
          typeof presence === "object"
            ? [name, [build(node), "=", () => presence.default]]
            : [presence === "optional" ? `${name}?` : name, build(node)],
        );
        return type.raw({
          ...shape,
          "+": { default: "ignore", rejected: "reject", kept: "ignore" }[node.unknownKeys],
        }) as Type;
      }
      case "array":
        return build(node.item).array().atMostLength(node.max);
      case "record":
        return type.raw({ "[string]": build(node.item) }) as Type;
      case "nullable":
        return build(node.item).or("null");
      case "tuple":
        return type.raw([...node.items.map(build), ...(node.isOpen ? ["...", "string[]"] : [])]) as Type;
      case "union":
        return node.items.map(build).reduce((union, branch) => union.or(branch));
    }
  },
};

export const libraries = {
  "JSON Schema": jsonSchema,
  "JSON Schema draft 7": jsonSchema7,
  Zod: zod,
  Valibot: valibot,
  ArkType: arktype,
} as Record<string, Library>;

export function toSchema(library: Library, root: Node): object {
  const build = (node: Node): unknown =>
    node.kind === "leaf" ? library.leaves[node.name] : library.build(node, build);
  return library.finish?.(build(root)) ?? (build(root) as object);
}
