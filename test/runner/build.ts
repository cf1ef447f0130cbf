import process from "node:process";
import { fileURLToPath } from "node:url";
import type { Plugin } from "vitest/config";
import { must } from "../../scripts/run.ts";

/** Builds `dist/`. This is the global setup of suites that always need the built package. */
export default function build(): Promise<void> {
  return must(process.execPath, ["scripts/build.js"]);
}

/** Matches a path in `dist/`, or an import of the package by its name. */
const refersToBuild = /\bdist\/src\/|(from |import\()"@danube-messaging\/client/;
// Vite's module IDs have forward slashes on every platform.
const sources = fileURLToPath(new URL("../../src/", import.meta.url)).replaceAll("\\", "/");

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
