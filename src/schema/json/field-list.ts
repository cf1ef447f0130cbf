import { isStandardSchema } from "./standard/standard-schema.ts";

/**
 * Throws a `TypeError` if a JSON Schema contains Standard Schemas, as `{ id: z.string() }` does. Their rules would be
 * unknown keywords, which allow every value.
 */
export function rejectFieldList(schema: unknown): void {
  const nodes = new Set<unknown>([schema]);
  // The loop also visits the nodes that it adds.
  for (const node of nodes) {
    for (const [name, member] of Object.entries(typeof node === "object" ? (node ?? {}) : {})) {
      if (isStandardSchema(member)) {
        throw new TypeError(
          `"schema" is a plain object with the field "${name}", which would not be validated; wrap the fields, as in z.object({ … })`,
        );
      }
      nodes.add(member);
    }
  }
}
