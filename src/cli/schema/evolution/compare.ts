import { type Comparison, compareVersions } from "../../../registry/compare-versions.ts";
import type { Definition } from "../../../registry/registry.ts";
import type { Compatibility } from "../../../registry/schemas.ts";
import type { Comparator } from "../../../schema/definitions.ts";
import { ignoringGeneratorQuirks } from "../../../schema/json/generator-quirks.ts";
import type { SchemaType } from "../../../schema/schema.ts";
import { withPackage } from "../../optional-package.ts";

const comparatorLoaders: { readonly [type in SchemaType]?: () => Promise<Comparator> } = {
  json_schema: async () => (await import("../../../schema/json/evolution.ts")).findJsonIncompatibilities,
  avro: () =>
    withPackage("avsc", "comparing definitions requires", async () =>
      (await import("../../../schema/avro/evolution.ts")).createAvroComparator(),
    ),
};

/** Rejects if the type needs a package that is not installed. */
async function loadComparator(type: SchemaType): Promise<Comparator> {
  return (await comparatorLoaders[type]?.()) ?? (() => []);
}

/** Loads the comparison for a strict registration. Rejects instead of letting the definition pass unchecked. */
export async function loadStrictComparator({ type }: Definition): Promise<Comparator> {
  try {
    const comparator = await loadComparator(type);
    return type === "json_schema" ? ignoringGeneratorQuirks(comparator) : comparator;
  } catch (cause) {
    throw new Error(`${(cause as Error).message}; to register without comparing, pass --no-strict`, { cause });
  }
}

/** Like {@link compareVersions}. A missing package or an invalid `next` leaves all versions unchecked. */
export async function compare(
  next: Definition,
  versions: readonly (Definition & { readonly version: number })[],
  mode: Compatibility,
  baseline?: Definition,
): Promise<Comparison> {
  if (mode === "none") {
    return { breaks: [], unchecked: [] };
  }
  let comparator: Comparator;
  try {
    comparator = await loadComparator(next.type);
    comparator(next.definition, next.definition);
  } catch (error) {
    return { breaks: [], unchecked: [(error as Error).message] };
  }
  return compareVersions(next, versions, mode, comparator, baseline);
}
