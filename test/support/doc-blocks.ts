import { globSync, readFileSync } from "node:fs";

/** The URL of the broker in the docs. */
export const docsBroker = "http://127.0.0.1:6650";

/** The page with a recipe for each framework. */
export const recipesPage = "docs/functions.md";

export interface Block {
  /** The page and the line. */
  name: string;
  file: string;
  language: string;
  code: string;
}

export const pages = (): string[] => globSync(["*.md", "docs/**/*.md", "examples/**/*.md"]).sort();

const sharedImport = /^import \{ orders(?: as (\w+))? \} from "\.\/orders\.mjs";\n/m;
const isSharedModule = ({ name, code }: Block) => name.startsWith("README.md") && code.includes("export const orders");

/** Returns the code blocks of a page. Those that import the README's `orders.mjs` contain its code instead. */
export function blocksOf(page: string, languages: string | readonly string[] = "ts"): Block[] {
  const inline = (_: string, name = "orders") =>
    findBlocks("README.md", "ts")
      .find(isSharedModule)
      ?.code.trimStart()
      .replace("export const orders", `const ${name}`) ?? "";
  return findBlocks(page, languages)
    .filter((block) => !isSharedModule(block))
    .map((block) => ({ ...block, code: block.code.replace(sharedImport, inline) }));
}

/** Pads the blocks with blank lines to preserve their line numbers. */
function findBlocks(page: string, languages: string | readonly string[]): Block[] {
  const text = readFileSync(page, "utf8");
  return [...text.matchAll(/^( *)```(\w+)\n(.*?)^\1```$/gms)].flatMap(({ index, 2: language = "", 3: code = "" }) => {
    if (![languages].flat().includes(language)) {
      return [];
    }
    const line = text.slice(0, index).split("\n").length;
    const file = `${page.replaceAll(/\W+/g, "-")}-${line}.${language}`;
    return { name: `${page}:${line}`, file, language, code: "\n".repeat(line) + code };
  });
}

/** Returns the code of the first block of a page that contains `marker`. */
export function codeWith(page: string, marker: string, language = "ts"): string {
  const block = blocksOf(page, language).find(({ code }) => code.includes(marker));
  if (!block) {
    throw new Error(`${page} has no block with ${marker}`);
  }
  return block.code;
}

/** Returns a page without its code blocks. */
export function proseOf(page: string): string {
  return readFileSync(page, "utf8").replaceAll(/^```.*?^```$/gms, "");
}

/** Whether a link such as `docs/errors.md#warnings` leads to a heading. */
export function hasSection(link: string): boolean {
  const [page = "", anchor] = link.split("#");
  return [...proseOf(page).matchAll(/^#+ (.*)$/gm)].some(([, title = ""]) => anchorOf(title) === anchor);
}

/** Returns GitHub's anchor for a heading. */
function anchorOf(heading: string): string {
  return heading
    .replaceAll(/\[([^\]]*)\]\([^)]*\)/g, "$1")
    .toLowerCase()
    .replaceAll(/[^\p{L}\p{N}\s_-]/gu, "")
    .trim()
    .replaceAll(/\s/g, "-");
}
