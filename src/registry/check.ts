import { checkBoolean, checkOneOf, checkOptions, checkString } from "../lib/check.ts";
import { optionError } from "../lib/error-details.ts";
import { checkSchemaType, hasDefinition } from "../schema/schema.ts";
import type { CheckOptions, Compatibility, DefinitionOptions, RegisterOptions, ValidationOptions } from "./schemas.ts";

// Argument validation for registry calls, done before any I/O.

function checkDefinition(options: DefinitionOptions, extraKeys: readonly string[]): void {
  checkOptions("the options", options, ["type", "definition", ...extraKeys]);
  checkSchemaType("type", options.type);
  const { type, definition } = options;
  if (hasDefinition(type) && (definition === undefined || definition === "")) {
    throw optionError("definition", `is required for type "${type}"`);
  }
  if (definition !== undefined && (typeof definition !== "object" || definition === null)) {
    checkString("definition", definition);
  }
}

/** Returns the definition as a string, or `""` if there is none. */
export function definitionText({ definition = "" }: DefinitionOptions): string {
  return typeof definition === "string" ? definition : JSON.stringify(definition);
}

export function checkRegisterOptions(options: RegisterOptions): void {
  checkDefinition(options, ["description", "createdBy", "tags"] satisfies (keyof RegisterOptions)[]);
  const { description = "", createdBy = "", tags = [] } = options;
  checkString("description", description);
  checkString("createdBy", createdBy);
  if (!Array.isArray(tags)) {
    throw optionError("tags", "must be an array of strings");
  }
  for (const [i, tag] of tags.entries()) {
    checkString(`tags[${i}]`, tag);
  }
}

export function checkCheckOptions(options: CheckOptions): void {
  checkDefinition(options, ["compatibility"]);
  if (options.compatibility !== undefined) {
    checkCompatibility(options.compatibility);
  }
}

export function checkCompatibility(compatibility: unknown): asserts compatibility is Compatibility {
  checkOneOf("compatibility", compatibility, ["none", "backward", "forward", "full"]);
}

export function checkSchemaId(schemaId: unknown): asserts schemaId is bigint {
  if (typeof schemaId !== "bigint" || schemaId < 0n || schemaId >= 2n ** 64n) {
    throw optionError("schemaId", `must be an unsigned 64-bit bigint; received ${String(schemaId)}`);
  }
}

export function checkValidationOptions(options: ValidationOptions, extraKeys: readonly string[] = []): void {
  checkOptions("the options", options, ["policy", "payloadValidation", ...extraKeys]);
  checkOneOf("policy", options.policy, ["none", "warn", "enforce"]);
  if (options.payloadValidation !== undefined) {
    checkBoolean("payloadValidation", options.payloadValidation);
  }
}
