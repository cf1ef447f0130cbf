import { globSync, readFileSync } from "node:fs";

/** The URL of the broker in the docs. */
export const docsBroker = "http://127.0.0.1:6650";

/** The page with a recipe for each framework. */
export const recipesPage = "docs/functions.md";

export interface Block {
  /** The page and the line. */
  name: string;
  file: string;
  code: string;
}

export const pages = (): string[] => globSync(["*.md", "docs/**/*.md", "examples/**/*.md"]).sort();

/** Returns the TypeScript blocks of a page, padded with blank lines to preserve their line numbers. */
export function blocksOf(page: string): Block[] {
  const text = readFileSync(page, "utf8");
  return [...text.matchAll(/^( *)```ts\n(.*?)^\1```$/gms)].map(({ index, 2: code = "" }) => {
    const line = text.slice(0, index).split("\n").length;
    const file = `${page.replaceAll(/\W+/g, "-")}-${line}.ts`;
    return { name: `${page}:${line}`, file, code: "\n".repeat(line) + code };
  });
}
