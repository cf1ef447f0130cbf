import { readFileSync, writeFileSync } from "node:fs";

/** A generated section of a Markdown page, between a comment that names the script and the next end marker. */
export interface WrittenTable {
  read(): string;
  write(table: string): void;
}

const end = "<!-- until here -->";

export function writtenTable(page: string, script: string): WrittenTable {
  const begin = `<!-- made by ${script} -->`;

  function parts(): [before: string, table: string, after: string] {
    const text = readFileSync(page, "utf8");
    const from = text.indexOf(begin) + begin.length;
    const to = text.indexOf(end, from);
    if (from < begin.length || to < 0) {
      throw new Error(`table markers not found in ${page}: expected ${begin} … ${end}`);
    }
    return [text.slice(0, from), text.slice(from, to).trim(), text.slice(to)];
  }

  return {
    read: () => parts()[1],
    write(table) {
      const [before, , after] = parts();
      writeFileSync(page, `${before}\n\n${table.trim()}\n\n${after}`);
    },
  };
}

/** Renders a Markdown table. */
export function markdown(header: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]) => `| ${cells.join(" | ")} |`;
  return [header, header.map(() => "---"), ...rows].map(line).join("\n");
}
