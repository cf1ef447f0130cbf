import { compareVersions } from "../../../registry/compare-versions.ts";
import type { Definition } from "../../../registry/registry.ts";
import type { Compatibility } from "../../../registry/schemas.ts";
import type { Comparator } from "../../../schema/definitions.ts";
import type { SchemaType } from "../../../schema/schema.ts";
import { withPackage } from "../../optional-package.ts";

const purpose = "comparing definitions requires";

const comparatorLoaders: { readonly [type in SchemaType]?: () => Promise<Comparator> } = {
  json_schema: async () => (await import("../../../schema/json/evolution.ts")).findJsonIncompatibilities,
  protobuf: () =>
    withPackage("protobufjs", purpose, async () => (await import("./protobuf.ts")).protobufIncompatibilities),
  avro: () =>
    withPackage("avsc", purpose, async () =>
      (await import("../../../schema/avro/evolution.ts")).createAvroComparator(),
    ),
};

/** Rejects if the type needs a package that is not installed. */
export async function loadComparator(type: SchemaType): Promise<Comparator> {
  return (await comparatorLoaders[type]?.()) ?? (() => []);
}

/** Like {@link compareVersions}. A missing package or an invalid `next` is the only reason that it lists. */
export async function compare(
  next: Definition,
  versions: readonly (Definition & { readonly version: number })[],
  mode: Compatibility,
  baseline?: Definition,
): Promise<string[]> {
  if (mode === "none") {
    return [];
  }
  let comparator: Comparator;
  try {
    comparator = await loadComparator(next.type);
    comparator(next.definition, next.definition);
  } catch (error) {
    return [(error as Error).message];
  }
  return compareVersions(next, versions, mode, comparator, baseline);
}
