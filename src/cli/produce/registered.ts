import { DanubeError, isDanubeError } from "../../errors.ts";
import type { RegisteredSchema, Schemas } from "../../registry/schemas.ts";
import type { Register, SchemaType, SchemaVersion } from "../../schema/schema.ts";

interface Wished {
  version: SchemaVersion | undefined;
  register: Register | undefined;
}

/** The version of a subject that messages are to carry. `undefined` where there is no registry. */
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
    const which = typeof version === "object" ? `from ${wanted} on` : wanted;
    throw new DanubeError("SCHEMA_NOT_FOUND", `${subject} has no version ${which}; its latest is ${latest}`);
  }
  return schemas.get(schemaId, wanted);
}

/** The options of a schema that has the definition of a registered one. */
export function asRegistered(
  { subject, type, version, definition }: RegisteredSchema,
  wanted: SchemaType,
): { schema: string; version: number; register: false } {
  if (type !== wanted) {
    throw new DanubeError("SCHEMA_MISMATCH", `${subject} is of the type ${type} in the registry, and not ${wanted}`);
  }
  return { schema: definition, version, register: false };
}
