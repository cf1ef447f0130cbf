// Joins the modules that tsc has written into few files, since loading hundreds is most of a short program's start. Each module is in one
// file only, so that classes and state exist once, whichever entries a program imports.
import { readFileSync } from "node:fs";
import { relative } from "node:path";

const { exports, bin } = JSON.parse(readFileSync("package.json", "utf8"));
const entries = [...Object.values(exports).flatMap((target) => target.default ?? []), bin.danube];
const nameOf = (file) =>
  relative("dist", file)
    .replaceAll("\\", "/")
    .replace(/^modules\/|\.js$/g, "");
/** The one module that is imported for what it does. It stays a file, which `sideEffects` names. */
const versionCheck = "src/lib/node-version";

/** Names a file, for stack traces, after its one module, or the folder that most of its modules are from. */
function folderOf(ids) {
  const folders = ids.map((id) =>
    nameOf(id)
      .split("/")
      .at(ids.length === 1 ? -1 : 1),
  );
  const count = (folder) => folders.filter((one) => one === folder).length;
  return folders.toSorted((a, b) => count(b) - count(a))[0];
}

export default {
  input: Object.fromEntries([...entries.map(nameOf), versionCheck].map((name) => [name, `dist/modules/${name}.js`])),
  external: (id, importer, isResolved) => importer !== undefined && !isResolved && !id.startsWith("."),
  treeshake: { moduleSideEffects: (id) => nameOf(id) === versionCheck },
  // The helpers of tsc look at `this`.
  context: "globalThis",
  onwarn({ message }) {
    throw new Error(message);
  },
  output: {
    dir: "dist",
    // As deep as src/cli/, which finds data/ from where it is.
    chunkFileNames: ({ moduleIds }) => `src/chunks/${folderOf(moduleIds)}.js`,
    generatedCode: "es2015",
    minifyInternalExports: false,
    hoistTransitiveImports: false,
  },
};
