import type { Compatibility } from "../../../registry/schemas.ts";
import type { SchemaType } from "../../../schema/schema.ts";
import { withPackage } from "../../optional-package.ts";

/** Lists the reasons why `reader` cannot read data written with `writer`. Throws for an invalid definition. */
type Faults = (reader: string, writer: string) => string[];

interface Definition {
  readonly type: SchemaType;
  readonly definition: string;
}

const compared = "comparing definitions requires";

// Local compatibility checks by schema type. Brokers compare only the top level of JSON Schemas and the field names of
// Avro schemas, do not compare Protobuf, and consider only the latest version.
const comparisons: { readonly [type in SchemaType]?: () => Promise<Faults> } = {
  json_schema: async () => (await import("../../../schema/json/evolution.ts")).jsonFaults,
  protobuf: () => withPackage("protobufjs", compared, async () => (await import("./protobuf.ts")).protobufFaults),
  avro: () => withPackage("avsc", compared, async () => (await import("../../../schema/avro/evolution.ts")).avroFaults),
};

/** An incompatibility and the versions that it affects. */
interface Found {
  readonly who: string;
  readonly fault: string;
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
  let faultsOf: Faults;
  try {
    faultsOf = (await comparisons[next.type]?.()) ?? (() => []);
    faultsOf(next.definition, next.definition);
  } catch (error) {
    return [(error as Error).message];
  }
  const found: Found[] = [];
  const add = (version: number, who: string, faults: readonly string[]) => {
    for (const fault of faults) {
      const same = found.find((one) => one.who === who && one.fault === fault);
      if (same) {
        same.versions.push(version);
      } else {
        found.push({ who, fault, versions: [version] });
      }
    }
  };
  for (const { version, type, definition } of versions) {
    if (type !== next.type) {
      add(version, "messages of", [`written as ${type}, read as ${next.type}`]);
      continue;
    }
    try {
      add(version, "messages of", mode === "forward" ? [] : faultsOf(next.definition, definition));
      add(version, "consumers with", mode === "backward" ? [] : faultsOf(definition, next.definition));
    } catch (error) {
      add(version, "not compared with", [(error as Error).message]);
    }
  }
  return found.map(
    ({ who, fault, versions }) => `${who} version${versions.length > 1 ? "s" : ""} ${versions.join(", ")}: ${fault}`,
  );
}
