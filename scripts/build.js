// Makes dist/, what npm publishes: ES modules, compiled by tsc and joined by Rollup, and their declarations. npm runs this as `prepare`, also where the
// package is installed from git. Plain JavaScript, since Node strips no types below node_modules, where Bun has it run, and older ones strip none.
import { spawnSync } from "node:child_process";
import { chmodSync, copyFileSync, existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { basename } from "node:path";
import { dirname, join, relative } from "node:path/posix";
import process from "node:process";
import { fileURLToPath } from "node:url";

process.chdir(fileURLToPath(new URL("..", import.meta.url)));
const { name, exports, devDependencies } = JSON.parse(readFileSync("package.json", "utf8"));

rmSync("dist", { recursive: true, force: true });
// Types are checked by `npm run types`; declarations are written without, since every export has its type beside it.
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
  // What Bun loads. Where nothing was built, as after its own installation from git (it runs no scripts of packages that it was not told to
  // trust), it finds the .ts beside the missing .js.
  if (bun !== undefined) {
    const up = "../".repeat(bun.split("/").length - 2);
    writeFileSync(bun, `export * from "${up}${built.slice(2)}";\n`);
  }
  // What require() loads, to say what is wrong where Node loads no ES modules by it, and its types.
  if (require !== undefined) {
    writeFileSync(require, requiring(join(name, path), basename(built)));
    writeFileSync(types.require, `export * from "./${basename(built)}";\n`);
  }
}

/** Runs the program of a development dependency. @param {string} from @param {string} file @param {string[]} options */
function run(from, file, options) {
  const installed = join("node_modules", from, file);
  // Of npm, where Bun itself was started by a script of npm's.
  const runner = process.env["npm_execpath"] ?? "";
  const bun = basename(runner).startsWith("bun") ? runner : "bun";
  // Bun installs no development dependencies of a package from git.
  const [command, ...args] = existsSync(installed)
    ? [process.execPath, installed]
    : [bun, "x", "--package", `${from}@${devDependencies[from]}`, basename(file)];
  const { status, error } = spawnSync(command, [...args, ...options], { stdio: "inherit" });
  if (status !== 0) {
    throw new Error(`${basename(file)} ended with ${status}`, { cause: error });
  }
}

/** @param {string} entry @param {string} file */
function requiring(entry, file) {
  return `"use strict";
try {
  module.exports = require("./${file}");
} catch (error) {
  const [major, minor] = process.versions.node.split(".").map(Number);
  const able = major > 22 || (major === 22 && minor >= 12) || (major === 20 && minor >= 19);
  if (able || error.code !== "ERR_REQUIRE_ESM") {
    throw error;
  }
  throw new Error(\`require("${entry}") needs Node 20.19, 22.12 or later, and this is Node \${process.versions.node}\`);
}
`;
}
