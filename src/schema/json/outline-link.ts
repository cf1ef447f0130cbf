// Brokers refuse any change of a keyword that they cannot compare, such as `anyOf`. They also compare only the target of a
// `$ref`, although they validate the keywords beside it too. A generated definition therefore refers to its *outline*: a
// looser copy with only the keywords that brokers compare. The outline rejects nothing that the definition accepts.

import { isObject } from "../../lib/json.ts";
import type { SchemaNode } from "./standard/constraints.ts";

const outlineName = "danube-outline";
export const outlineReference: string = `#/$defs/${outlineName}`;

/** Returns `undefined` if the root of the definition has no room for the reference. */
export function linkOutline(definition: SchemaNode, outline: unknown): SchemaNode | undefined {
  const { $ref, $defs, ...keywords } = definition;
  // Before draft 2019-09, a reference replaces the keywords beside it.
  if (/draft-0?[467]/.test(String(definition["$schema"])) || ($ref !== undefined && "allOf" in definition)) {
    return undefined;
  }
  return {
    ...keywords,
    ...($ref !== undefined && { allOf: [{ $ref }] }),
    $ref: outlineReference,
    $defs: { ...($defs as object), [outlineName]: outline },
  };
}

/** Undoes {@link linkOutline}. A definition without an outline is its own outline. */
export function splitOutline(schema: unknown): { definition: unknown; outline: unknown } {
  if (!isObject(schema) || schema["$ref"] !== outlineReference) {
    return { definition: schema, outline: schema };
  }
  const { $ref: _, $defs: all, allOf, ...keywords } = schema;
  const { [outlineName]: outline, ...$defs } = Object(all);
  const moved = Array.isArray(allOf) && allOf.length === 1 && Object.keys(allOf[0]).join() === "$ref" && allOf[0];
  const definition = {
    ...keywords,
    ...(moved || (allOf !== undefined && { allOf })),
    ...(Object.keys($defs).length > 0 && { $defs }),
  };
  return { definition, outline };
}

export function parseWithoutOutline(text: string): unknown {
  return splitOutline(JSON.parse(text)).definition;
}

/** Returns a definition of any type as its library generated it. Releases without outlines registered that form. */
export function withoutOutline(text: string): string {
  return text.includes(outlineReference) ? JSON.stringify(parseWithoutOutline(text)) : text;
}
