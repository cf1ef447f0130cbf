// Static checks of the files. `npm run checks -- -t WORDS` selects by title.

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
import { jsrAccepts, npmAccepts } from "../../scripts/checks/publishing.ts";
import { rulesHaveOneName } from "../../scripts/checks/rules.ts";
import { command } from "../../scripts/checks/support.ts";
import { checkVersion } from "../../scripts/release.ts";

/** Each throws what is wrong. */
const checks: Record<string, () => Promise<void> | void> = {
  "types (tsc)": () => command("tsc", ["-p", "tsconfig.json"]),
  "format and lint (biome)": () => command("biome", ["check", "--error-on-warnings", "."]),
  "every file, export and dependency is used (knip)": () => command("knip", ["--no-progress"]),
  "proto files, of every generation (buf lint)": protoFiles,
  "gen/ is what buf makes of proto/": generated,
  "package.json and deno.json agree": manifests,
  "the version is the same everywhere": checkVersion,
  "dependencies are justified": dependencies,
  "docs/errors.md has every code": codesAreDocumented,
  "files that the docs name exist, and pages that files name": pathsExist,
  "every error of brokers has a result that is as its row says": () =>
    command("node", ["scripts/error-rows.ts", "table"]),
  "the tables of broker versions are up to date": () => command("node", ["scripts/broker-table.ts", "check"]),
  "rules for faults of brokers have one name in the code, the embedded broker, the tests and the docs":
    rulesHaveOneName,
  "names: links in comments lead to symbols": linksLeadSomewhere,
  "names: no two exported types have the same": typesHaveOwnNames,
  "names: comments say who acts": commentsNameWhoActs,
  "no file of a few lines has one user only": smallFilesHaveSeveralUsers,
  "imports between folders run one way, and the core depends on no runtime": layers,
  "no file of src/ imports itself by way of others": noCircles,
  "who sends bytes loads no heavy codec": weight,
  "the entries for Workers and for browsers export what the main one does, and load nothing of Node's": entries,
  ...Object.fromEntries(bundles.map((bundle) => [titleOf(bundle), () => checkSize(bundle)])),
  "npm accepts the package (npm publish --dry-run)": () => npmAccepts(),
  "npm accepts a prerelease": () => npmAccepts("0.2.0-rc.1"),
  "JSR accepts the package (deno publish --dry-run)": jsrAccepts,
  "the reports in api/ match the public types": () => command("node", ["scripts/api-report.ts", "check"]),
  "every public name is documented (deno doc --lint)": documentation,
};

for (const [title, check] of Object.entries(checks)) {
  test(title, check);
}
