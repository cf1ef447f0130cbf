// Static checks of the repository. `npm run check -- -t FILTER` selects by title.

import { test } from "vitest";
import { bundles, checkSize, titleOf } from "../../../scripts/bundles.ts";
import { checkCodesDocumented } from "../../../scripts/checks/codes.ts";
import { checkDependenciesDocumented, checkDocComments } from "../../../scripts/checks/docs.ts";
import {
  checkEagerImports,
  checkEntryPoints,
  checkLayers,
  checkNoCycles,
  checkPublisherImports,
} from "../../../scripts/checks/imports.ts";
import { checkManifests } from "../../../scripts/checks/manifests.ts";
import { checkLinkTargets, checkUniqueTypeNames } from "../../../scripts/checks/names.ts";
import { checkPathsExist } from "../../../scripts/checks/paths.ts";
import { checkGeneratedCode, lintProtoFiles } from "../../../scripts/checks/proto.ts";
import { runCommand } from "../../../scripts/checks/support.ts";
import { checkTestFilesRun } from "../../../scripts/checks/test-files.ts";
import { checkWorkarounds } from "../../../scripts/checks/workarounds.ts";
import { checkVersion } from "../../../scripts/release.ts";

/** Each check throws if it finds a problem. */
const checks: Record<string, () => Promise<void> | void> = {
  "types compile without errors (tsc)": () => runCommand("tsc", ["-p", "tsconfig.json"]),
  "files pass format and lint checks (biome)": () => runCommand("biome", ["check", "--error-on-warnings", "."]),
  "the sources compile on Deno (deno check)": () => runCommand("deno", ["check"]),
  "the sources pass Deno's lint rules (deno lint)": () => runCommand("deno", ["lint"]),
  "every file, export and dependency is used (knip)": () => runCommand("knip", ["--no-progress"]),
  "the proto files are valid (buf lint)": lintProtoFiles,
  "gen/ is up to date with proto/": checkGeneratedCode,
  "package.json and deno.json agree": checkManifests,
  "the package version is consistent across files": checkVersion,
  "every dependency has a documented reason": checkDependenciesDocumented,
  "docs/errors.md lists every error code": checkCodesDocumented,
  "paths referenced in the docs and in source files exist": checkPathsExist,
  "each emulated broker bug has a documented workaround": checkWorkarounds,
  "every test file belongs to one suite": checkTestFilesRun,
  "JSDoc links resolve to symbols": checkLinkTargets,
  "exported type names are unique": checkUniqueTypeNames,
  "imports respect the order of the architecture layers": checkLayers,
  "src/ has no import cycles": checkNoCycles,
  "the main entry point does not load heavy codecs eagerly": checkEagerImports,
  "the main entry point loads consumers and other transports on demand": checkPublisherImports,
  "the Workers and browser entry points export the same names as the main entry point": checkEntryPoints,
  ...Object.fromEntries(bundles.map((bundle) => [titleOf(bundle), () => checkSize(bundle)])),
  "the reports in api/ match the public types": () => runCommand("node", ["scripts/api-report.ts", "check"]),
  "every public name is documented (deno doc --lint)": checkDocComments,
};

for (const [title, check] of Object.entries(checks)) {
  test.concurrent(title, check);
}
