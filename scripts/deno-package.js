// Assembles the package that is published to JSR and that docs/install.md copies into Deno projects. It has npm's
// modules, because Deno starts much faster from them than from the sources, which the root deno.json exports.
import { copyFileSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { basename, dirname, join, relative } from "node:path";

/** Copies the built modules and declarations from `dist/` to `folder`. @param {string} folder */
export function writeDenoPackage(folder) {
  const { name, version, license, exports, imports } = JSON.parse(readFileSync("deno.json", "utf8"));
  const pages = filesIn("docs").filter((file) => dirname(file) === "docs");
  for (const file of ["README.md", "LICENSE", ...pages, ...filesIn("data")]) {
    copy(file, join(folder, file));
  }
  for (const file of ["dist/src", "dist/gen"].flatMap(filesIn)) {
    copy(file, join(folder, relative("dist", file)));
  }

  // Unlike tsc, Deno neither resolves `x.ts` to `x.d.ts`, nor looks for declarations next to a module.
  for (const file of filesIn(folder).filter((file) => file.endsWith(".d.ts"))) {
    edit(file, (text) => text.replace(/((?:from |import |import\()"\.[^"]+)\.ts"/g, '$1.d.ts"'));
  }
  const modules = Object.entries(exports).map(([path, source]) => [path, source.replace(/\.ts$/, ".js")]);
  for (const [, file] of modules) {
    const directive = `// @ts-self-types="./${basename(file, ".js")}.d.ts"\n`;
    edit(join(folder, file), (text) => text.replace(/^(#!.*\n)?/, `$1${directive}`));
  }

  // Projects commit this folder, and their ignore rules, such as `lib/` or `*.js`, would leave out parts of it. Git
  // prefers the rules of the nearest file.
  writeFileSync(join(folder, ".gitignore"), "# Commit every file, whatever the project's other rules ignore.\n!*\n");

  const manifest = {
    name,
    version,
    license,
    exports: Object.fromEntries(modules),
    imports: Object.fromEntries(Object.entries(imports).filter(([, target]) => target.startsWith("npm:"))),
    // `deno publish` would skip every file, because git ignores dist/.
    publish: { exclude: ["!."] },
    lock: false,
  };
  // Written last, so that an interrupted build leaves nothing that Deno can link or publish.
  writeFileSync(join(folder, "deno.json"), `${JSON.stringify(manifest, undefined, 2)}\n`);
}

/** Deno 2.0 ignores the `recursive` option of `readdirSync`. @param {string} folder @returns {string[]} */
function filesIn(folder) {
  return readdirSync(folder, { withFileTypes: true }).flatMap((entry) =>
    entry.isDirectory() ? filesIn(join(folder, entry.name)) : join(folder, entry.name),
  );
}

/** @param {string} from @param {string} to */
function copy(from, to) {
  mkdirSync(dirname(to), { recursive: true });
  copyFileSync(from, to);
}

/** @param {string} file @param {(text: string) => string} change */
function edit(file, change) {
  writeFileSync(file, change(readFileSync(file, "utf8")));
}
