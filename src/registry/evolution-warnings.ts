import type { Schema } from "../schema/schema.ts";
import type { RegisteredSchema } from "./schemas.ts";

type Compared = Pick<Schema<never, unknown>, "compare" | "definition">;

const few = (all: readonly string[]) =>
  all.slice(0, 3).join("; ") + (all.length > 3 ? `; and ${all.length - 3} more` : "");

function faultsOf({ compare }: Compared, reader = "", writer = ""): string[] | undefined {
  try {
    return compare?.(reader, writer);
  } catch {
    // Brokers accept some definitions that this client cannot parse. A parse error must not fail the producer.
    return undefined;
  }
}

function placesOf(a: unknown, b: unknown, path: string): string[] {
  if (typeof a !== "object" || typeof b !== "object" || !a || !b) {
    return a === b ? [] : [path || "/"];
  }
  return Object.keys({ ...a, ...b }).flatMap((key) => placesOf(Object(a)[key], Object(b)[key], `${path}/${key}`));
}

/** Describes how a definition differs from the latest version, and whether that version's consumers are affected. */
export function difference(schema: Compared, { version, definition }: RegisteredSchema): string {
  const faults = faultsOf(schema, definition, schema.definition);
  const verdict = !faults
    ? "run `danube schema check` to check compatibility"
    : faults.length > 0
      ? `consumers of that version may fail to read these messages (${few(faults)})`
      : "consumers of that version can read these messages";
  try {
    return `It differs from version ${version} at ${few(placesOf(JSON.parse(definition), JSON.parse(schema.definition ?? ""), ""))}: ${verdict}`;
  } catch {
    // Protobuf definitions are not JSON.
    return `It differs from version ${version}: ${verdict}`;
  }
}

/** Describes how a new version violates the subject's compatibility mode. Brokers detect only a few violations. */
export function breakage(schema: Compared, { version, definition, compatibility }: RegisteredSchema): string {
  const told = (mode: string, who: string, reader?: string, writer?: string) =>
    (([mode, "full"].includes(compatibility) && faultsOf(schema, reader, writer)) || []).map(
      (fault) => `${who} version ${version}: ${fault}`,
    );
  return few([
    ...told("backward", "messages of", schema.definition, definition),
    ...told("forward", "consumers with", definition, schema.definition),
  ]);
}
