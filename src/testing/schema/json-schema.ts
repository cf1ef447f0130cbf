import { type JsonSchemaLibrary, jsonSchemaValidator } from "../../schema/json/validator.ts";
import { validationBudget } from "../../schema/limits.ts";
import { isObject, type Json } from "./json.ts";
import { schemaFault } from "./json-schema-faults.ts";

const drafts = /^https?:\/\/json-schema\.org\/(draft-0[467]|draft\/(2019-09|2020-12))\/schema#?$/;

/** Compiles a JSON schema and returns a validator that throws for invalid values. */
export function jsonSchemaCheck(library: JsonSchemaLibrary, schema: Json): (value: Json) => void {
  const named = isObject(schema) ? schema["$schema"] : undefined;
  const draft = typeof named === "string" ? named : "https://json-schema.org/draft/2020-12/schema";
  const unknown = drafts.test(draft) ? undefined : `Unknown meta-schema: '${draft}'`;
  const fault = unknown ?? schemaFault(library, schema, draft);
  if (fault !== undefined) {
    throw new Error(fault);
  }
  const validate = jsonSchemaValidator(library, JSON.stringify(schema));
  return (value) => {
    const complaint = validate(value, validationBudget(JSON.stringify(value).length));
    if (complaint !== undefined) {
      throw new Error(complaint);
    }
  };
}
