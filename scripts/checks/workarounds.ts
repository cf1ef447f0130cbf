import { readdirSync, readFileSync } from "node:fs";
import { basename } from "node:path";
import { faultRanges } from "../../src/testing/state/broker-faults.ts";
import type { BrokerFault } from "../../src/testing/types.ts";
import { filesMatching } from "./support.ts";

const folder = "src/consumer/partition/workarounds";
const read = (...files: string[]) => files.map((file) => readFileSync(file, "utf8")).join("\n");

/** Checks that each workaround is named after an emulated bug, states the affected releases, and is self-contained. */
export function checkWorkarounds(): void {
  const names = readdirSync(folder)
    .map((file) => basename(file, ".ts"))
    .filter((name) => name !== "index" && name !== "workaround");
  const tests = read(...filesMatching("test/{unit,simulation}/consumer/**/*.test.ts"));
  const sources = read(...filesMatching("src/**/*.ts").filter((file) => file !== `${folder}/index.ts`));
  const page = read("docs/contributing/broker-faults.md");
  const problems = names.flatMap((name) => {
    const range = faultRanges[name as BrokerFault];
    const releases = range?.to ? `${range.to} and earlier` : "all releases";
    return [
      !range && "is not a fault of the embedded broker",
      !read(`${folder}/${name}.ts`).includes(releases) && `does not mention "${releases}"`,
      !tests.includes(`"${name}`) && "has no test named after it",
      !page.includes(`| \`${name}\` | ${releases} |`) && "has no row in the docs",
      sources.includes(`/${name}.ts"`) && "is imported by a file other than index.ts",
    ].flatMap((problem) => (problem ? `${name} ${problem}` : []));
  });
  if (problems.length > 0 || names.length === 0) {
    throw new Error(`found ${problems.length} problems in ${names.length} workarounds:\n${problems.join("\n")}`);
  }
}
