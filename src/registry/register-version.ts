// Brokers refuse a version that is compatible with the latest one, but written differently. That happens when another
// release of this client or of a schema library generated the latest one.

import { DanubeError, isDanubeError } from "../errors.ts";
import { type GeneratedDefinition, internalsOf } from "../schema/internals.ts";
import type { Schema } from "../schema/schema.ts";
import { comparatorOf } from "./breaking-changes.ts";
import { compareVersions } from "./compare-versions.ts";
import { ignoreCodes } from "./errors.ts";
import type { Compatibility, RegisteredSchema, Registration } from "./schemas.ts";

interface Subject {
  latest(): Promise<RegisteredSchema>;
  register(definition: string): Promise<Registration>;
}

/** Returns `undefined` if the definition is not generated, or if a wrapper has replaced it. */
export function generatedOf(schema: Schema<never, unknown>): GeneratedDefinition | undefined {
  const generated = internalsOf(schema, "compare")?.generated;
  return generated?.definition === schema.definition ? generated : undefined;
}

/**
 * Registers `definition`, or else a form of it that accepts the same values and that the broker accepts. Resolves with the
 * latest version if that differs only in how it is written.
 */
export async function registerVersion(
  schema: Schema<never, unknown>,
  definition: string,
  subject: Subject,
): Promise<Registration | RegisteredSchema> {
  try {
    return await subject.register(definition);
  } catch (error) {
    const generated = generatedOf(schema);
    if (!generated?.withSharedOutline || !isDanubeError(error) || error.code !== "SCHEMA_INCOMPATIBLE") {
      throw error;
    }
    const latest = await subject.latest();
    if (latest.type !== schema.type) {
      throw error;
    }
    const compare = comparatorOf(schema);
    const passes = (mode: Compatibility, comparator = compare) => {
      const { breaks, unchecked } = compareVersions({ type: latest.type, definition }, [latest], mode, comparator);
      return breaks.length + unchecked.length === 0;
    };
    if (schema.isSame?.(latest.definition) && passes("full")) {
      return latest;
    }
    // This form hides parts from the broker's comparison, so the client's own must leave no doubt.
    if (!passes(latest.compatibility) || !passes(latest.compatibility, compare.cautious)) {
      throw error;
    }
    const form = generated.withSharedOutline(latest.definition);
    const registration = form && (await subject.register(form).catch(ignoreCodes("SCHEMA_INCOMPATIBLE")));
    return registration || Promise.reject(incomparableError(latest, error));
  }
}

/** The message of `cause` ends with the steps. */
function incomparableError({ subject, version, compatibility }: RegisteredSchema, cause: DanubeError): DanubeError {
  const problem = `the definition satisfies the mode "${compatibility}" of ${subject}, but the broker cannot compare it with version ${version}`;
  return new DanubeError("SCHEMA_INCOMPATIBLE", `${problem}: ${cause.message}`, { cause });
}
