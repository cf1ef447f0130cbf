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
const { exports, devDependencies } = JSON.parse(readFileSync("package.json", "utf8"));

rmSync("dist", { recursive: true, force: true });
// `npm run check` does the type checking. Declarations do not need it, because every export has an explicit type.
run("typescript", "bin/tsc", ["-p", "tsconfig.build.json", "--noCheck"]);
run("rollup", "dist/bin/rollup", ["--config", "--silent"]);
rmSync("dist/modules", { recursive: true });
chmodSync("dist/src/cli/main.js", 0o755);

copyFileSync("src/globals.d.ts", "dist/src/globals.d.ts");
for (const { types, default: built } of Object.values(exports)) {
  if (types !== undefined) {
    const globals = relative(dirname(types.default), "dist/src/globals.d.ts");
    writeFileSync(types.default, `/// <reference path="${globals}" />\n${readFileSync(types.default, "utf8")}`);
    // With "module": "node16", TypeScript does not let a CommonJS project import the declarations of an ES module.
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
