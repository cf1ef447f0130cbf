import { syncResult } from "../lib/user-callbacks.ts";
import type { Schema } from "../schema/schema.ts";
import type { RegisteredSchema } from "./schemas.ts";

type ComparableSchema = Pick<Schema<never, unknown>, "compare" | "definition">;

const summarize = (items: readonly string[]) =>
  items.slice(0, 3).join("; ") + (items.length > 3 ? `; and ${items.length - 3} more` : "");

function findIncompatibilities(schema: ComparableSchema, reader = "", writer = ""): string[] | undefined {
  try {
    const found = syncResult(schema.compare?.(reader, writer));
    return Array.isArray(found) ? found : undefined;
  } catch {
    // Brokers accept some definitions that this client cannot parse. A parse error must not fail the producer.
    return undefined;
  }
}

function findDifferingPaths(a: unknown, b: unknown, path: string): string[] {
  if (typeof a !== "object" || typeof b !== "object" || !a || !b) {
    return a === b ? [] : [path || "/"];
  }
  return Object.keys({ ...a, ...b }).flatMap((key) =>
    findDifferingPaths(Object(a)[key], Object(b)[key], `${path}/${key}`),
  );
}

/** Describes how a definition differs from the latest version, and whether that version's consumers are affected. */
export function describeDifference(schema: ComparableSchema, { version, definition }: RegisteredSchema): string {
  const incompatibilities = findIncompatibilities(schema, definition, schema.definition);
  const impact = !incompatibilities
    ? "run `danube schema check` to check compatibility"
    : incompatibilities.length > 0
      ? `consumers of that version may fail to read these messages (${summarize(incompatibilities)})`
      : "consumers of that version can read these messages";
  try {
    return `It differs from version ${version} at ${summarize(findDifferingPaths(JSON.parse(definition), JSON.parse(schema.definition ?? ""), ""))}: ${impact}`;
  } catch {
    // Protobuf definitions are not JSON.
    return `It differs from version ${version}: ${impact}`;
  }
}

/** Describes how a new version violates the subject's compatibility mode. Brokers detect only a few violations. */
export function describeBreakingChanges(
  schema: ComparableSchema,
  { version, definition, compatibility }: RegisteredSchema,
): string {
  const listViolations = (mode: string, label: string, reader?: string, writer?: string) =>
    (([mode, "full"].includes(compatibility) && findIncompatibilities(schema, reader, writer)) || []).map(
      (incompatibility) => `${label} version ${version}: ${incompatibility}`,
    );
  return summarize([
    ...listViolations("backward", "messages of", schema.definition, definition),
    ...listViolations("forward", "consumers with", definition, schema.definition),
  ]);
}
