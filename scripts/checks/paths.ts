import { existsSync, globSync, readdirSync, readFileSync } from "node:fs";

const folders = ["src", "test", "scripts", "docs", "examples", "bench", "proto", "gen", "data"];
/** The contributor docs refer to source files without the src/ prefix. */
const srcFolders = readdirSync("src", { withFileTypes: true }).flatMap((entry) =>
  entry.isDirectory() ? entry.name : [],
);
const exclude = (path: string) => /(^|[\\/])(node_modules|dist|gen|site|coverage|\.[^\\/]+)$/.test(path);

/** Checks that paths in the docs' code spans, and docs pages mentioned in code, exist. The docs suite checks links. */
export function checkPathsExist(): void {
  const docPaths = findReferences("**/*.md", new RegExp(`\`((?:${folders.join("|")})/[^\`\\s]*)\``, "g"));
  const srcPaths = findReferences(
    "docs/contributing/*.md",
    new RegExp(`\`((?:${srcFolders.join("|")})/[^\`\\s]*)\``, "g"),
  );
  const codePaths = findReferences(`{${folders.join(",")}}/**/*.{ts,js,mjs,yaml,yml,html}`, /\b(docs\/[\w/-]+\.md)\b/g);
  const missing = [...docPaths, ...codePaths, ...srcPaths.map(({ file, path }) => ({ file, path: `src/${path}` }))]
    .filter(({ path }) => !exists(path))
    .map(({ file, path }) => `${file}: ${path}`);
  if (missing.length > 0 || docPaths.length === 0 || srcPaths.length === 0 || codePaths.length === 0) {
    throw new Error(`referenced files not found:\n${missing.join("\n")}`);
  }
}

function findReferences(files: string, pattern: RegExp): { file: string; path: string }[] {
  return globSync(files, { exclude }).flatMap((file) =>
    [...readFileSync(file, "utf8").matchAll(pattern)].map(([, path = ""]) => ({ file, path })),
  );
}

/** Paths may contain wildcards. */
function exists(path: string): boolean {
  return existsSync(path) || globSync(path).length > 0;
}
