import type { Signatures } from "../lib/arguments.ts";
import type { Schemas } from "./schemas.ts";

export const schemasSignatures: Signatures<Schemas> = {
  register: "async (subject, options)",
  get: "async (schemaId, version)",
  latest: "async (subject)",
  versions: "async (subject)",
  check: "async (subject, options)",
  setCompatibility: "async (subject, compatibility)",
  delete: "async (subject, version)",
  deleteSubject: "async (subject)",
  subjects: "async ()",
  configureTopic: "async (topic, options)",
  validationPolicy: "async (topic, options)",
  ofTopic: "async (topic)",
  topicConfig: "async (topic)",
};

export type SchemasMethod = (...args: never[]) => Promise<unknown>;

/** Builds a `danube.schemas` object, using `createMethod` to create each method from its name. */
export function buildSchemas(createMethod: (name: keyof Schemas) => SchemasMethod): Schemas {
  const names = Object.keys(schemasSignatures) as (keyof Schemas)[];
  return Object.fromEntries(names.map((name) => [name, createMethod(name)])) as unknown as Schemas;
}
