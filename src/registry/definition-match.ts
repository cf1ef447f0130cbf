// Decides whether a producer can use a registered version.

import { isObject } from "../lib/json.ts";
import { isSameDefinition } from "../schema/definitions.ts";
import { fingerprintOf } from "../schema/fingerprint.ts";
import { withoutOutline } from "../schema/json/outline-link.ts";
import type { Schema } from "../schema/schema.ts";
import type { RegisteredSchema } from "./schemas.ts";

type Described = Pick<Schema<never, unknown>, "type" | "definition" | "isSame">;

/** The attributes of an Avro schema that say nothing about its values. Java's tools add the second to every string. */
const avroAnnotations: readonly string[] = ["doc", "avro.java.string"];

/** Whether two definitions are the same version of a schema, although only one of them may have an outline. */
export function isSameVersion(a: string, b: string): boolean {
  return isSameDefinition(withoutOutline(a), withoutOutline(b));
}

export async function isSame(schema: Described, registered: string): Promise<boolean> {
  // The promise of an async function would otherwise match every definition.
  return (await schema.isSame?.(registered)) || isSameDefinition(registered, schema.definition ?? "");
}

export async function matchesDefinition(schema: Described, registered: RegisteredSchema): Promise<boolean> {
  return (await isSame(schema, registered.definition)) || differsOnlyInAnnotations(schema, registered);
}

/** Brokers add no version for an edited `doc` of an Avro field. Their fingerprints also ignore units and the like. */
async function differsOnlyInAnnotations(
  { type, definition = "" }: Described,
  registered: RegisteredSchema,
): Promise<boolean> {
  return (
    type === "avro" &&
    (await fingerprintOf("avro", definition)) === registered.fingerprint &&
    isSameDefinition(withoutAnnotations(definition), withoutAnnotations(registered.definition))
  );
}

function withoutAnnotations(definition: string): string {
  const simplify = (key: string, value: unknown) => {
    const isBareType = isObject(value) && Object.keys(value).join() === "type";
    return avroAnnotations.includes(key) ? undefined : isBareType ? value["type"] : value;
  };
  return JSON.stringify(JSON.parse(definition, simplify));
}
