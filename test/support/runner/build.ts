import { globSync, statSync } from "node:fs";
import process from "node:process";
import { fileURLToPath } from "node:url";
import type { Plugin } from "vitest/config";
import { runOrThrow } from "../../../scripts/run.ts";

const inputs = [
  "{src,gen}/**/*.ts",
  "package*.json",
  "tsconfig*.json",
  "rollup.config.js",
  "scripts/*.js",
  "deno.json",
];
/** A file that the build writes after the bundles. */
const lateOutput = "dist/src/globals.d.ts";

/** Builds `dist/` unless it is up to date. This is the global setup of suites that always need the built package. */
export default async function build(): Promise<void> {
  const modifiedAt = (file: string) => statSync(file, { throwIfNoEntry: false })?.ctimeMs ?? 0;
  const builtAt = modifiedAt(lateOutput);
  if (globSync(inputs).some((file) => modifiedAt(file) >= builtAt)) {
    await runOrThrow(process.execPath, ["scripts/build.js"]);
  }
}

/** Matches a path in `dist/`, or an import of the package by its name. */
const refersToBuild = /\bdist\/src\/|(from |import\()"@danube-messaging\/client/;
// Vite's module IDs have forward slashes on every platform.
const sources = fileURLToPath(new URL("../../../src/", import.meta.url)).replaceAll("\\", "/");

/** Builds `dist/` when vitest first loads a test or a helper that refers to it. */
export function buildOnDemand(): Plugin {
  let built: Promise<void> | undefined;
  return {
    name: "build-on-demand",
    async transform(code, id) {
      if (!id.startsWith(sources) && refersToBuild.test(code)) {
        built ??= build();
        await built;
      }
    },
  };
}
