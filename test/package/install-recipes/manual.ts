// Reads the installation commands from the manual.

import { readFileSync } from "node:fs";
import type { Runtime } from "../../../scripts/runtimes.ts";
import { codeWith } from "../../support/doc-blocks.ts";
import { denoConfig, isBefore } from "../versions/project.ts";
import { lockedVersion } from "./origin.ts";

const page = "docs/install.md";
const titles: Record<Runtime, string> = { deno: "Deno", bun: "Bun", node: "Node" };
const otherPackages = " zod @cfworker/json-schema";

export interface Recipe {
  /** Starts in the clone, and creates the project `../shop`. */
  create: string;
  /** Runs in the project, like the remaining steps. */
  copy: string;
  upgrade: string;
  frozenInstall: string;
  switchToRegistry: string;
}

export function recipeFor(runtime: Runtime, version: string): Recipe {
  const text = readFileSync(page, "utf8");
  const section = find(text, new RegExp(`^## ${titles[runtime]}\\b(.*?)^## `, "ms"));
  const installer = runtime === "node" ? "npm" : runtime;
  const flags = runtime === "deno" && isBefore(version, "2.6.0") ? " --entrypoint main.mjs" : "";
  const withFlags = (script: string) => script.replace("deno install", `deno install${flags}`);

  // The versions suite runs the quickstart.
  const create = find(section, /```sh\n(.*?)```/s).replace(/^.* quickstart$/m, "");
  const build = isBefore(version, "2.9.0") ? find(text, /`([^`]+)` instead of `deno task build`/) : "deno task build";
  const copy = withFlags(find(section, /^Copy the client.*?```sh\n(.*?)```/ms)).replace("deno task build", build);
  const row = find(text, new RegExp(`^\\| ${titles[runtime]} \\| (.*)`, "m"));
  const fromRegistry = withFlags(find(row, /run `(.*?)`/i));
  const [writeConfig, unlink] =
    runtime === "deno"
      ? [`cat > deno.json <<'END'\n${denoConfig(version)}END`, `sed -i.old -E '/"(links|patch)"/d' deno.json`]
      : ["", ""];
  return {
    create: `${create}\n${writeConfig}`,
    copy: copy.replace(otherPackages, pinnedPackages()),
    upgrade: copy.replace(otherPackages, ""),
    frozenInstall: withFlags(find(text, new RegExp(`\`(${installer} (?:ci|install --frozen[^\`]*))\``))),
    switchToRegistry: `${unlink}\n${fromRegistry}\nrm -r third_party/danube-client`,
  };
}

/** The commands that install from git with npm. */
export function gitRecipe(url: string, commit: string): string {
  return codeWith(page, "npm install git+", "sh").replace("REPOSITORY_URL", url).replace("COMMIT", commit);
}

/** The command with which a reader copies the example service. */
export function exampleCopy(): string {
  return find(readFileSync("examples/service/README.md", "utf8"), /`(cp -r [^`]+)`/);
}

function pinnedPackages(): string {
  return otherPackages.replaceAll(/\S+/g, (name) => `${name}@${lockedVersion(name)}`);
}

function find(text: string, pattern: RegExp): string {
  const [, found] = pattern.exec(text) ?? [];
  if (found === undefined) {
    throw new Error(`the manual has no match for ${pattern}`);
  }
  return found;
}
