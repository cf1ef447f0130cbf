import { existsSync, globSync, readdirSync, readFileSync } from "node:fs";

const folders = ["src", "test", "scripts", "docs", "examples", "bench", "proto", "gen", "data"];
/** Pages for contributors name files of src/ without it. */
const withinSrc = readdirSync("src", { withFileTypes: true }).flatMap((one) => (one.isDirectory() ? one.name : []));
const exclude = (path: string) => /(^|[\\/])(node_modules|dist|gen|site|coverage|\.[^\\/]+)$/.test(path);

/** The docs name files that exist, in code, and the other files name pages that do. Links are looked at by the suite of the docs. */
export function pathsExist(): void {
  const inPages = named("**/*.md", new RegExp(`\`((?:${folders.join("|")})/[^\`\\s]*)\``, "g"));
  const inSrc = named("docs/contributing/*.md", new RegExp(`\`((?:${withinSrc.join("|")})/[^\`\\s]*)\``, "g"));
  const inFiles = named(`{${folders.join(",")}}/**/*.{ts,js,mjs,yaml,yml,html}`, /\b(docs\/[\w/-]+\.md)\b/g);
  const wrong = [...inPages, ...inFiles, ...inSrc.map(({ file, path }) => ({ file, path: `src/${path}` }))]
    .filter(({ path }) => !exists(path))
    .map(({ file, path }) => `${file}: ${path}`);
  if (wrong.length > 0 || inPages.length === 0 || inSrc.length === 0 || inFiles.length === 0) {
    throw new Error(`files that are not there:\n${wrong.join("\n")}`);
  }
}

function named(files: string, pattern: RegExp): { file: string; path: string }[] {
  return globSync(files, { exclude }).flatMap((file) =>
    [...readFileSync(file, "utf8").matchAll(pattern)].map(([, path = ""]) => ({ file, path })),
  );
}

/** Some are named with wildcards, and those that the build puts beside the sources may not be there yet. */
function exists(path: string): boolean {
  const source = path.replace(/^(src\/.*)\.js$/, "$1.ts");
  return existsSync(source) || globSync(source).length > 0;
}
