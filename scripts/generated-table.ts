import { readFileSync, writeFileSync } from "node:fs";

/** A generated section of a Markdown page, between a comment that names the script and the next end marker. */
export interface GeneratedTable {
  read(): string;
  write(table: string): void;
}

const endMarker = "<!-- until here -->";

export function openGeneratedTable(page: string, script: string): GeneratedTable {
  const startMarker = `<!-- made by ${script} -->`;

  function splitPage(): [before: string, table: string, after: string] {
    const text = readFileSync(page, "utf8");
    const from = text.indexOf(startMarker) + startMarker.length;
    const to = text.indexOf(endMarker, from);
    if (from < startMarker.length || to < 0) {
      throw new Error(`table markers not found in ${page}: expected ${startMarker} … ${endMarker}`);
    }
    return [text.slice(0, from), text.slice(from, to).trim(), text.slice(to)];
  }

  return {
    read: () => splitPage()[1],
    write(table) {
      const [before, , after] = splitPage();
      writeFileSync(page, `${before}\n\n${table.trim()}\n\n${after}`);
    },
  };
}

/** Renders a Markdown table. */
export function renderMarkdownTable(header: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]) => `| ${cells.join(" | ")} |`;
  return [header, header.map(() => "---"), ...rows].map(line).join("\n");
}
