// Static checks of the repository. `npm run checks -- -t FILTER` selects by title.

import { test } from "vitest";
import { bundles, checkSize, titleOf } from "../../scripts/bundles.ts";
import { codesAreDocumented } from "../../scripts/checks/codes.ts";
import { dependencies, documentation } from "../../scripts/checks/docs.ts";
import { entries, layers, noCircles, weight } from "../../scripts/checks/imports.ts";
import { manifests } from "../../scripts/checks/manifests.ts";
import {
  commentsNameWhoActs,
  linksLeadSomewhere,
  smallFilesHaveSeveralUsers,
  typesHaveOwnNames,
} from "../../scripts/checks/names.ts";
import { pathsExist } from "../../scripts/checks/paths.ts";
import { generated, protoFiles } from "../../scripts/checks/proto.ts";
import { command } from "../../scripts/checks/support.ts";
import { rulesHaveOneName } from "../../scripts/checks/workarounds.ts";
import { checkVersion } from "../../scripts/release.ts";

/** Each check throws if it finds a problem. */
const checks: Record<string, () => Promise<void> | void> = {
  "types compile without errors (tsc)": () => command("tsc", ["-p", "tsconfig.json"]),
  "files pass format and lint checks (biome)": () => command("biome", ["check", "--error-on-warnings", "."]),
  "every file, export and dependency is used (knip)": () => command("knip", ["--no-progress"]),
  "the proto files of every protocol version are valid (buf lint)": protoFiles,
  "gen/ is up to date with proto/": generated,
  "package.json and deno.json agree": manifests,
  "the package version is consistent across files": checkVersion,
  "every dependency has a documented reason": dependencies,
  "docs/errors.md lists every error code": codesAreDocumented,
  "paths referenced in the docs and in source files exist": pathsExist,
  "the recorded broker errors match the error table": () => command("node", ["scripts/error-rows.ts", "table"]),
  "the tables of broker versions are up to date": () => command("node", ["scripts/broker-table.ts", "check"]),
  "broker bug workarounds are named consistently in the code, tests and docs": rulesHaveOneName,
  "JSDoc links resolve to symbols": linksLeadSomewhere,
  "exported type names are unique": typesHaveOwnNames,
  "comments avoid indefinite pronouns": commentsNameWhoActs,
  "very small modules are imported by more than one file": smallFilesHaveSeveralUsers,
  "imports respect the order of the architecture layers": layers,
  "src/ has no import cycles": noCircles,
  "the main entry point does not load heavy codecs eagerly": weight,
  "the Workers and browser entry points export the same names as the main entry point": entries,
  ...Object.fromEntries(bundles.map((bundle) => [titleOf(bundle), () => checkSize(bundle)])),
  "the reports in api/ match the public types": () => command("node", ["scripts/api-report.ts", "check"]),
  "every public name is documented (deno doc --lint)": documentation,
};

for (const [title, check] of Object.entries(checks)) {
  test(title, check);
}
