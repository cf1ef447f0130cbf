// Builds dist/ for npm and dist/deno/ for Deno: ES modules compiled by tsc and bundled by Rollup, and their declarations.
// npm runs this as `prepare`, including for installs from git. It is plain JavaScript because Bun runs it under
// node_modules, where Node does not strip types.
import { spawnSync } from "node:child_process";
import { chmodSync, copyFileSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, resolve } from "node:path";
import { dirname, relative } from "node:path/posix";
import process from "node:process";
import { fileURLToPath } from "node:url";
import { writeDenoPackage } from "./deno-package.js";

process.chdir(fileURLToPath(new URL("..", import.meta.url)));
const { exports, devDependencies } = JSON.parse(readFileSync("package.json", "utf8"));

rmSync("dist", { recursive: true, force: true });
// `npm run check` does the type checking. Declarations do not need it, because every export has an explicit type.
compile(["-p", resolve("tsconfig.build.json"), "--noCheck"]);
run("rollup", "dist/bin/rollup", ["--config", "--silent"]);
rmSync("dist/modules", { recursive: true });
chmodSync("dist/src/cli/main.js", 0o755);

// JSR rejects the global declarations that npm's package gets below.
writeDenoPackage("dist/deno");

copyFileSync("src/globals.d.ts", "dist/src/globals.d.ts");
for (const { types, default: built } of Object.values(exports)) {
  if (types !== undefined) {
    const globals = relative(dirname(types.default), "dist/src/globals.d.ts");
    writeFileSync(types.default, `/// <reference path="${globals}" />\n${readFileSync(types.default, "utf8")}`);
    // With "module": "node16", TypeScript does not let a CommonJS project import the declarations of an ES module.
    writeFileSync(types.require, `export * from "./${basename(built)}";\n`);
  }
}

/**
 * tsc finds its executable only in a node_modules folder, so Deno creates one for it outside the clone.
 * @param {string[]} options
 */
function compile(options) {
  const folder = mkdtempSync(resolve(tmpdir(), "danube-build-"));
  try {
    run("typescript", "bin/tsc", options, folder);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/**
 * Runs the executable of a dev dependency.
 * @param {string} from @param {string} file @param {string[]} options
 * @param {string} [folder] The working directory, in which Deno installs the dependency. Default: Deno's cache.
 */
function run(from, file, options, folder) {
  const [command, ...args] = commandFor(from, file, folder ? "auto" : "none");
  const { status, error } = spawnSync(command, [...args, ...options], { stdio: "inherit", cwd: folder });
  if (status !== 0) {
    throw new Error(`${basename(file)} exited with code ${status}`, { cause: error });
  }
}

/**
 * Deno and Bun can build without the dev dependencies, and download only this one.
 * @param {string} from @param {string} file @param {"auto" | "none"} modulesMode
 */
function commandFor(from, file, modulesMode) {
  const installed = resolve("node_modules", from, file);
  const pinned = `${from}@${devDependencies[from]}`;
  // `deno task` and `bun run` start this script with Node if it is installed. The runner is npm if an npm script started Bun.
  const runner = process.versions["deno"] ? process.execPath : (process.env["npm_execpath"] ?? "");
  if (basename(runner).startsWith("deno")) {
    return [
      runner,
      "run",
      "--allow-all",
      "--no-config",
      `--node-modules-dir=${modulesMode}`,
      `npm:${pinned}/${basename(file)}`,
    ];
  }
  if (existsSync(installed)) {
    return [process.execPath, installed];
  }
  return [basename(runner).startsWith("bun") ? runner : "bun", "x", "--package", pinned, basename(file)];
}
