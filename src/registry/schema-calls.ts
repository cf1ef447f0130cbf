import type { Schemas } from "./schemas.ts";

const methods: Readonly<Record<keyof Schemas, true>> = {
  register: true,
  get: true,
  latest: true,
  versions: true,
  check: true,
  setCompatibility: true,
  delete: true,
  deleteSubject: true,
  subjects: true,
  configureTopic: true,
  validationPolicy: true,
  ofTopic: true,
  topicConfig: true,
};

export type SchemasMethod = (...args: never[]) => Promise<unknown>;

/** Builds a `danube.schemas` object, using `createMethod` to create each method from its name. */
export function buildSchemas(createMethod: (name: keyof Schemas) => SchemasMethod): Schemas {
  const names = Object.keys(methods) as (keyof Schemas)[];
  return Object.fromEntries(names.map((name) => [name, createMethod(name)])) as unknown as Schemas;
}
