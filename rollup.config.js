// Bundles tsc's output into a few files, because loading hundreds of modules dominates startup time. Each module is in
// exactly one file, so that classes and state are not duplicated across entry points.
import { readFileSync } from "node:fs";
import { relative, resolve } from "node:path";

const { exports, bin } = JSON.parse(readFileSync("package.json", "utf8"));
const entries = [...Object.values(exports).flatMap((target) => target.default ?? []), ...Object.values(bin)];
const nameOf = (file) =>
  relative("dist", file)
    .replaceAll("\\", "/")
    .replace(/^modules\/|\.js$/g, "");
/** The only module imported for its side effects. It stays a separate file so that `sideEffects` can list it. */
const versionCheck = "src/lib/node-version";

/** Names a chunk after its only module, or after the folder of most of its modules, for readable stack traces. */
function folderOf(ids) {
  const folders = ids.map((id) =>
    nameOf(id)
      .split("/")
      .at(ids.length === 1 ? -1 : 1),
  );
  const count = (folder) => folders.filter((one) => one === folder).length;
  return folders.toSorted((a, b) => count(b) - count(a))[0];
}

/** The modules that an entry point loads when it is imported, or with `onDemand` at any time. */
function importsOf(entry, { getModuleInfo }, { onDemand = false } = {}) {
  const ids = new Set(getModuleInfo(resolve(`dist/modules/src/entries/${entry}.js`)).importedIds);
  for (const id of ids) {
    const { importedIds, dynamicallyImportedIds } = getModuleInfo(id);
    for (const imported of onDemand ? [...importedIds, ...dynamicallyImportedIds] : importedIds) {
      ids.add(imported);
    }
  }
  return ids;
}

/** Modules by chunk name. A module belongs to the first chunk that lists it, so no entry point loads a later chunk. */
let startupChunks;

/**
 * Groups the modules that the main entry point loads into four chunks. Node spends over a millisecond on every file,
 * and by default Rollup would create one for each combination of entry points.
 */
function startupChunkOf(id, graph) {
  startupChunks ??= {
    // What the optional entry points share with the main one must not pull Node's modules into a browser's bundle.
    core: new Set(["web", "avro", "protobuf", "otel"].flatMap((entry) => [...importsOf(entry, graph)])),
    sockets: importsOf("edge", graph),
    full: importsOf("edge-full", graph, { onDemand: true }),
    node: importsOf("main", graph),
  };
  const isLoaded = startupChunks.node.has(id) && nameOf(id) !== versionCheck;
  return isLoaded ? Object.keys(startupChunks).find((name) => startupChunks[name].has(id)) : undefined;
}

/**
 * tsc wraps the specifier in client/workers/wait-until.ts in a helper, which hides its comments from bundlers. They leave
 * this expression unresolved, and all of them, even Rollup, reduce it to the literal that Miniflare 4 requires.
 */
const unwrapWorkersImport = {
  name: "unwrap-workers-import",
  renderChunk: (code) =>
    code.replace(/__rewriteRelativeImportExtension\((.*)"cloudflare:" \+ "workers"\)/, '$1"" || "cloudflare:workers"'),
};

/**
 * Makes the chunks quick to read. A single non-ASCII character, even in a comment, makes V8 decode the whole file slowly
 * and store it as UTF-16. An escape would change the value of a `String.raw` template, so a chunk that has one is left
 * alone.
 */
const escapeChunks = {
  name: "escape-chunks",
  renderChunk: (code, { isEntry }) =>
    isEntry || code.includes("String.raw")
      ? null
      : code.replace(/[\u0080-\uffff]/g, (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, "0")}`),
};

export default {
  input: Object.fromEntries([...entries.map(nameOf), versionCheck].map((name) => [name, `dist/modules/${name}.js`])),
  external: (id, importer, isResolved) => importer !== undefined && !isResolved && !id.startsWith("."),
  plugins: [unwrapWorkersImport, escapeChunks],
  treeshake: { moduleSideEffects: (id) => nameOf(id) === versionCheck },
  // tsc's helpers reference the top-level `this`.
  context: "globalThis",
  onwarn({ message }) {
    throw new Error(message);
  },
  output: {
    dir: "dist",
    // Must be at the same depth as src/cli/, which locates data/ by a relative path.
    chunkFileNames: ({ name, moduleIds }) => `src/chunks/${name in startupChunks ? name : folderOf(moduleIds)}.js`,
    manualChunks: startupChunkOf,
    onlyExplicitManualChunks: true,
    generatedCode: "es2015",
    minifyInternalExports: false,
    hoistTransitiveImports: false,
  },
};
