import { existsSync, globSync, readdirSync, readFileSync } from "node:fs";

const folders = ["src", "test", "scripts", "docs", "examples", "bench", "proto", "gen", "data"];
/** The contributor docs refer to source files without the src/ prefix. */
const withinSrc = readdirSync("src", { withFileTypes: true }).flatMap((one) => (one.isDirectory() ? one.name : []));
const exclude = (path: string) => /(^|[\\/])(node_modules|dist|gen|site|coverage|\.[^\\/]+)$/.test(path);

/** Checks that paths in the docs' code spans, and docs pages mentioned in code, exist. The docs suite checks links. */
export function pathsExist(): void {
  const inPages = named("**/*.md", new RegExp(`\`((?:${folders.join("|")})/[^\`\\s]*)\``, "g"));
  const inSrc = named("docs/contributing/*.md", new RegExp(`\`((?:${withinSrc.join("|")})/[^\`\\s]*)\``, "g"));
  const inFiles = named(`{${folders.join(",")}}/**/*.{ts,js,mjs,yaml,yml,html}`, /\b(docs\/[\w/-]+\.md)\b/g);
  const wrong = [...inPages, ...inFiles, ...inSrc.map(({ file, path }) => ({ file, path: `src/${path}` }))]
    .filter(({ path }) => !exists(path))
    .map(({ file, path }) => `${file}: ${path}`);
  if (wrong.length > 0 || inPages.length === 0 || inSrc.length === 0 || inFiles.length === 0) {
    throw new Error(`referenced files not found:\n${wrong.join("\n")}`);
  }
}

function named(files: string, pattern: RegExp): { file: string; path: string }[] {
  return globSync(files, { exclude }).flatMap((file) =>
    [...readFileSync(file, "utf8").matchAll(pattern)].map(([, path = ""]) => ({ file, path })),
  );
}

/** Paths may contain wildcards, and the .js files that the build writes next to the sources may not exist yet. */
function exists(path: string): boolean {
  const source = path.replace(/^(src\/.*)\.js$/, "$1.ts");
  return existsSync(source) || globSync(source).length > 0;
}
