import { isDanubeError } from "../../errors.ts";
import { isObject } from "../../lib/json.ts";
import type { JsonSchemaLibrary } from "../../schema/json/library.ts";
import { createJsonSchemaValidator, type JsonSchemaValidator } from "../../schema/json/validator.ts";
import { createValidationBudget } from "../../schema/limits.ts";
import type { Json } from "./json.ts";
import { checkJsonSchema } from "./meta-schema.ts";
import { isInvalidInRust } from "./rust-patterns.ts";

const draftUrlPattern = /^https?:\/\/json-schema\.org\/(draft-0[467]|draft\/(2019-09|2020-12))\/schema#?$/;

/** Compiles a JSON schema and returns a validator that throws for invalid values. */
export function compileJsonSchema(library: JsonSchemaLibrary, schema: Json): (value: Json) => void {
  const { mayHaveDanglingReference } = checkJsonSchema(schema, {
    draft: draftOf(schema),
    isPattern: (pattern) => !isInvalidInRust(pattern),
  });
  const validate = createValidator(library, schema, mayHaveDanglingReference);
  return (value) => {
    const size = JSON.stringify(value).length;
    const violation = validate(value, size, createValidationBudget(size));
    if (violation !== undefined) {
      throw new Error(violation);
    }
  };
}

function draftOf(schema: Json): number {
  const url = isObject(schema) ? schema["$schema"] : undefined;
  if (typeof url === "string" && !draftUrlPattern.test(url)) {
    throw new Error(`Unknown meta-schema: '${url}'`);
  }
  return Number(/\d+/.exec(String(url))?.[0] ?? 2020);
}

function createValidator(
  library: JsonSchemaLibrary,
  schema: Json,
  mayHaveDanglingReference: boolean,
): JsonSchemaValidator {
  try {
    return createJsonSchemaValidator(library, JSON.stringify(schema));
  } catch (error) {
    // A `TypeError` reports an unsupported feature, and a `DanubeError` an unsupported version of the library.
    if (mayHaveDanglingReference && !(error instanceof TypeError || isDanubeError(error))) {
      throw error;
    }
    // The schema is beyond the client's validator. Real brokers register it, and most topics never validate payloads.
    return () => `the embedded broker cannot validate payloads of this schema: ${(error as Error).message}`;
  }
}
