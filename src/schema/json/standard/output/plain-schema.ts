import { hasPart, type StandardSchema, vendorOf } from "../standard-schema.ts";
import { type ArkNode, hasArkNode } from "../strip/arktype.ts";

const plainZodTypes =
  /^(object|array|tuple|record|union|optional|nullable|nonoptional|readonly|string|number|boolean|null|enum|literal|date|bigint|any|unknown|never)$/;

/** Whether a schema certainly changes no value, apart from stripping members. Its output then needs no comparison. */
export function isPlainSchema(schema: StandardSchema): boolean {
  if ("_zod" in schema) {
    return !hasPart(schema, mayChangeInZod);
  }
  if (vendorOf(schema) === "arktype" && "internal" in schema) {
    return !hasArkNode(schema.internal as ArkNode, mayChangeInArkType);
  }
  return vendorOf(schema) === "valibot" && "kind" in schema && !hasPart(schema, mayChangeInValibot);
}

function mayChangeInZod(part: unknown): boolean {
  const { type, check, format, coerce } = Object(part)._zod?.def ?? {};
  // `trim()` overwrites the value, `superRefine()` may, and `z.url()` trims it.
  const mayOverwrite = coerce || check === "overwrite" || check === "custom" || format === "url";
  return mayOverwrite || (type !== undefined && !plainZodTypes.test(type));
}

function mayChangeInValibot(part: unknown): boolean {
  const { kind, type, default: defaultValue } = Object(part);
  return (
    kind === "transformation" ||
    type === "lazy" ||
    defaultValue !== undefined ||
    (kind === "schema" && "fallback" in Object(part))
  );
}

function mayChangeInArkType({ kind, inner }: ArkNode): boolean {
  return kind === "morph" || "default" in inner || "defaultables" in inner;
}
