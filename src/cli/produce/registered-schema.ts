import { DanubeError, isDanubeError } from "../../errors.ts";
import type { RegisteredSchema, Schemas } from "../../registry/schemas.ts";
import type { Register, SchemaType, SchemaVersion } from "../../schema/schema.ts";

interface LookupOptions {
  version: SchemaVersion | undefined;
  register: Register | undefined;
}

/**
 * Looks up the requested version of a subject. Returns `"new"` if the subject is missing and may be registered, or
 * `undefined` if the broker has no schema registry.
 */
export async function findRegisteredSchema(
  schemas: Pick<Schemas, "latest" | "get">,
  subject: string,
  { version, register }: LookupOptions,
): Promise<RegisteredSchema | "new" | undefined> {
  let newest: RegisteredSchema;
  try {
    newest = await schemas.latest(subject);
  } catch (error) {
    const code = isDanubeError(error) && error.code;
    if (code === "UNSUPPORTED") {
      return undefined;
    }
    if (code === "SCHEMA_NOT_FOUND" && register !== false) {
      return "new";
    }
    throw error;
  }
  const { schemaId, version: latest } = newest;
  const requested = typeof version === "object" ? version.min : version;
  if (typeof requested !== "number" || requested === latest || (typeof version === "object" && requested < latest)) {
    return newest;
  }
  if (requested > latest) {
    const label = typeof version === "object" ? `${requested} or later` : requested;
    throw new DanubeError(
      "SCHEMA_NOT_FOUND",
      `version ${label} of subject ${subject} not found: the latest is ${latest}`,
    );
  }
  return schemas.get(schemaId, requested);
}

/** Returns the schema options that pin a registered version and use its definition. */
export function toPinnedOptions(
  { subject, type, version, definition }: RegisteredSchema,
  expectedType: SchemaType,
): { schema: string; version: number; register: false } {
  if (type !== expectedType) {
    throw new DanubeError("SCHEMA_MISMATCH", `subject ${subject} is registered as ${type}, expected ${expectedType}`);
  }
  return { schema: definition, version, register: false };
}
