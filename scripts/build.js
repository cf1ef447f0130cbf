// Builds dist/ for npm: ES modules compiled by tsc and bundled by Rollup, and their declarations. npm runs this as
// `prepare`, including for installs from git. It is plain JavaScript because Bun runs it under node_modules, where Node
// does not strip types, and because older Node versions cannot strip types at all.
import { spawnSync } from "node:child_process";
import { chmodSync, copyFileSync, existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { basename } from "node:path";
import { dirname, join, relative } from "node:path/posix";
import process from "node:process";
import { fileURLToPath } from "node:url";

process.chdir(fileURLToPath(new URL("..", import.meta.url)));
const { name, exports, devDependencies } = JSON.parse(readFileSync("package.json", "utf8"));

rmSync("dist", { recursive: true, force: true });
// `npm run check` does the type checking. Declarations do not need it, because every export has an explicit type.
run("typescript", "bin/tsc", ["-p", "tsconfig.build.json", "--noCheck"]);
run("rollup", "dist/bin/rollup", ["--config", "--silent"]);
rmSync("dist/modules", { recursive: true });
chmodSync("dist/src/cli/main.js", 0o755);

copyFileSync("src/globals.d.ts", "dist/src/globals.d.ts");
for (const [path, { types, bun, require, default: built }] of Object.entries(exports)) {
  if (types !== undefined) {
    const globals = relative(dirname(types.default), "dist/src/globals.d.ts");
    writeFileSync(types.default, `/// <reference path="${globals}" />\n${readFileSync(types.default, "utf8")}`);
  }
  // The entry file for Bun. Bun does not run the scripts of untrusted packages, so an install from git is not built.
  // In that case, Bun falls back to the .ts file next to the missing .js file. Node loads this file too, because
  // a deployment that is traced for Node contains only the files that Node loads, and may run on Bun.
  if (bun !== undefined) {
    const up = "../".repeat(bun.split("/").length - 2);
    writeFileSync(bun, `export * from "${up}${built.slice(2)}";\n`);
  }
  // The entry file for require(), and its types. It explains the failure on Node versions without require(esm).
  if (require !== undefined) {
    writeFileSync(require, requiring(join(name, path), basename(built), relative(dirname(require), bun)));
    writeFileSync(types.require, `export * from "./${basename(built)}";\n`);
  }
}

/** Runs the executable of a dev dependency. @param {string} from @param {string} file @param {string[]} options */
function run(from, file, options) {
  const installed = join("node_modules", from, file);
  // This points to npm if Bun was itself started by an npm script.
  const runner = process.env["npm_execpath"] ?? "";
  const bun = basename(runner).startsWith("bun") ? runner : "bun";
  // Bun does not install the dev dependencies of a package from git.
  const [command, ...args] = existsSync(installed)
    ? [process.execPath, installed]
    : [bun, "x", "--package", `${from}@${devDependencies[from]}`, basename(file)];
  const { status, error } = spawnSync(command, [...args, ...options], { stdio: "inherit" });
  if (status !== 0) {
    throw new Error(`${basename(file)} exited with code ${status}`, { cause: error });
  }
}

/**
 * `traced` is the file that `import` resolves to, so file tracers need it, and module mocks replace it. It is exported
 * only if it is mocked, because Babel turns its exports into getters, which `jest.spyOn` cannot replace. In Jest it is
 * never exported, because `jest.requireActual` must not return a mock.
 *
 * @param {string} entry @param {string} file @param {string} traced
 */
function requiring(entry, file, traced) {
  return `"use strict";
try {
  module.exports = require("./${file}");
} catch (error) {
  const [major, minor] = process.versions.node.split(".").map(Number);
  const able = major > 22 || (major === 22 && minor >= 12) || (major === 20 && minor >= 19);
  if (able || error.code !== "ERR_REQUIRE_ESM") {
    throw error;
  }
  throw new Error(\`require("${entry}") needs Node 20.19, 22.12 or later; found Node \${process.versions.node}\`);
}
try {
  const imported = require("${traced}");
  const isJest = typeof jest !== "undefined" || Symbol.for("jest-native-promise") in globalThis;
  if (!isJest && Object.keys(module.exports).some((name) => imported[name] !== module.exports[name])) {
    module.exports = imported;
    // The cache would outlive the mock.
    delete require.cache[module.id];
  }
} catch {
  // Jest may not transform this file.
}
`;
}
