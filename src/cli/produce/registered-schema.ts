import { DanubeError, isDanubeError } from "../../errors.ts";
import type { RegisteredSchema, Schemas } from "../../registry/schemas.ts";
import type { Register, SchemaType, SchemaVersion } from "../../schema/schema.ts";

interface Wished {
  version: SchemaVersion | undefined;
  register: Register | undefined;
}

/**
 * Looks up the requested version of a subject. Returns `"new"` if the subject is missing and may be registered, or
 * `undefined` if the broker has no schema registry.
 */
export async function registered(
  schemas: Pick<Schemas, "latest" | "get">,
  subject: string,
  { version, register }: Wished,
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
  const wanted = typeof version === "object" ? version.min : version;
  if (typeof wanted !== "number" || wanted === latest || (typeof version === "object" && wanted < latest)) {
    return newest;
  }
  if (wanted > latest) {
    const which = typeof version === "object" ? `${wanted} or later` : wanted;
    throw new DanubeError(
      "SCHEMA_NOT_FOUND",
      `version ${which} of subject ${subject} not found: the latest is ${latest}`,
    );
  }
  return schemas.get(schemaId, wanted);
}

/** Returns the schema options that pin a registered version and use its definition. */
export function asRegistered(
  { subject, type, version, definition }: RegisteredSchema,
  wanted: SchemaType,
): { schema: string; version: number; register: false } {
  if (type !== wanted) {
    throw new DanubeError("SCHEMA_MISMATCH", `subject ${subject} is registered as ${type}, expected ${wanted}`);
  }
  return { schema: definition, version, register: false };
}
