import type { Compatibility } from "../../../registry/schemas.ts";
import type { SchemaType } from "../../../schema/schema.ts";
import { withPackage } from "../../optional-package.ts";

/** Lists the reasons why `reader` cannot read data written with `writer`. Throws for an invalid definition. */
type Comparator = (reader: string, writer: string) => string[];

interface Definition {
  readonly type: SchemaType;
  readonly definition: string;
}

const purpose = "comparing definitions requires";

// Local compatibility checks by schema type. Brokers compare only the top level of JSON Schemas and the field names of
// Avro schemas, do not compare Protobuf, and consider only the latest version.
const comparatorLoaders: { readonly [type in SchemaType]?: () => Promise<Comparator> } = {
  json_schema: async () => (await import("../../../schema/json/evolution.ts")).findJsonIncompatibilities,
  protobuf: () =>
    withPackage("protobufjs", purpose, async () => (await import("./protobuf.ts")).protobufIncompatibilities),
  avro: () =>
    withPackage(
      "avsc",
      purpose,
      async () => (await import("../../../schema/avro/evolution.ts")).findAvroIncompatibilities,
    ),
};

/** An incompatibility and the versions that it affects. */
interface Incompatibility {
  readonly label: string;
  readonly reason: string;
  readonly versions: number[];
}

/**
 * Lists the incompatibilities between `next` and the earlier `versions`. In backward mode, `next` must be able to read
 * messages written with each earlier version. In forward mode, each earlier version must be able to read messages
 * written with `next`. Full mode requires both.
 */
export async function compare(
  next: Definition,
  versions: readonly (Definition & { readonly version: number })[],
  mode: Compatibility,
): Promise<string[]> {
  if (mode === "none") {
    return [];
  }
  let comparator: Comparator;
  try {
    comparator = (await comparatorLoaders[next.type]?.()) ?? (() => []);
    comparator(next.definition, next.definition);
  } catch (error) {
    return [(error as Error).message];
  }
  const incompatibilities: Incompatibility[] = [];
  const add = (version: number, label: string, reasons: readonly string[]) => {
    for (const reason of reasons) {
      const existing = incompatibilities.find((entry) => entry.label === label && entry.reason === reason);
      if (existing) {
        existing.versions.push(version);
      } else {
        incompatibilities.push({ label, reason, versions: [version] });
      }
    }
  };
  for (const { version, type, definition } of versions) {
    if (type !== next.type) {
      add(version, "messages of", [`written as ${type}, read as ${next.type}`]);
      continue;
    }
    try {
      add(version, "messages of", mode === "forward" ? [] : comparator(next.definition, definition));
      add(version, "consumers with", mode === "backward" ? [] : comparator(definition, next.definition));
    } catch (error) {
      add(version, "not compared with", [(error as Error).message]);
    }
  }
  return incompatibilities.map(
    ({ label, reason, versions }) =>
      `${label} version${versions.length > 1 ? "s" : ""} ${versions.join(", ")}: ${reason}`,
  );
}
