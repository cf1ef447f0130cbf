// Loads `@cfworker/json-schema`, and checks that the installed version works.

import { DanubeError } from "../../errors.ts";
import { runtimeVersion } from "../../lib/runtime-version.ts";
import type { Draft } from "./definition.ts";

/** The exports of the package, whose version the application chooses. */
export type JsonSchemaLibrary = object;

export interface LibraryError {
  readonly keyword: string;
  readonly keywordLocation: string;
  readonly instanceLocation: string;
  readonly error: string;
}

export interface LibraryValidator {
  validate(value: unknown): { valid: boolean; errors: LibraryError[] };
}

export type ValidatorFactory = (schema: unknown, options: { draft: Draft; shortCircuit: boolean }) => LibraryValidator;

/**
 * Loads the optional package that `json()` needs to validate against a JSON Schema. Rejects with `UNSUPPORTED` if the
 * package is not installed.
 */
export async function loadJsonSchemaLibrary(): Promise<JsonSchemaLibrary> {
  // Bundlers need the literal name to include the package. They only tolerate a missing package if the `import()` is
  // directly inside a `try`.
  try {
    return await import("@cfworker/json-schema");
  } catch (cause) {
    throw libraryError('requires the package "@cfworker/json-schema"', cause);
  }
}

/** Throws `UNSUPPORTED` if the installed version does not work, so that no schema or message is blamed for that. */
export function validatorFactoryOf(library: JsonSchemaLibrary): ValidatorFactory {
  const createValidator: ValidatorFactory = (schema, { draft, shortCircuit }) => {
    const { Validator } = library as { Validator: new (schema: unknown, options: object) => LibraryValidator };
    return new Validator(schema, { defaultDraft: draft, shortCircuit });
  };
  let cause: unknown;
  try {
    // Draft 7 ignores `maxLength` beside `$ref`, so the probe also fails if the version ignores the draft.
    const schema = { $ref: "#/definitions/text", maxLength: 0, definitions: { text: { type: "string" } } };
    const probe = createValidator(schema, { draft: "7", shortCircuit: true });
    if (probe.validate("a").valid && probe.validate(0).errors.length > 0) {
      return createValidator;
    }
  } catch (error) {
    cause = error;
  }
  throw libraryError('cannot use the installed version of the package "@cfworker/json-schema"', cause);
}

function libraryError(problem: string, cause: unknown): DanubeError {
  const install = runtimeVersion.Deno ? "deno add npm:" : runtimeVersion.Bun ? "bun add " : "npm install ";
  const message = `json() with a schema ${problem}; run ${install}@cfworker/json-schema@5`;
  return new DanubeError("UNSUPPORTED", message, { cause });
}
