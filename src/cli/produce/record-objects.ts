import { Buffer } from "node:buffer";
import type { ColumnTypes } from "./column-types.ts";
import { quotedCells, type Table } from "./columns.ts";
import { textIn } from "./line-values.ts";

/** Turns the records of one table into JSON objects, by its header. A cell that is not of its type stays text, for the schema to judge. */
export function recordObjects(table: Table, typesOf: ColumnTypes): (record: Uint8Array) => Uint8Array {
  let columns: { name: string; types: readonly string[]; isSpaced: boolean }[] | undefined;
  return (record) => {
    const { names = [], separator = ",", hasEscapes } = table;
    const twice = columns ? undefined : names.find((name, i) => name !== "" && names.indexOf(name) !== i);
    if (twice !== undefined) {
      throw new Error(`the header has the column ${JSON.stringify(twice)} twice`);
    }
    columns ??= names.map((given) => {
      const name =
        [given, given.trim(), given.trim().toLowerCase()].find(
          (one) => typesOf(one).length > 0 && (one === given || !names.includes(one)),
        ) ?? given;
      return { name, types: typesOf(name), isSpaced: name !== given && given.startsWith(" ") };
    });
    const cells = quotedCells(textIn(record), { separator, hasEscapes });
    // Spreadsheets leave empty columns without a name.
    const unnamed = cells.findIndex((cell, i) => cell !== "" && !names[i]);
    if (unnamed >= 0 || cells.length <= names.findLastIndex(Boolean)) {
      throw new Error(
        unnamed >= 0
          ? `column ${unnamed + 1} has no name in the header (--skip-lines leaves out lines above it)`
          : `it has ${cells.length} columns, and the header ${names.length}`,
      );
    }
    const members = columns.flatMap(({ name, types, isSpaced }, i) => {
      const cell = cells[i] as string;
      const value = name && jsonOf(isSpaced ? cell.replace(/^ /, "") : cell, types, separator);
      return value ? [`${JSON.stringify(name)}:${value}`] : [];
    });
    return Buffer.from(`{${members.join()}}`);
  };
}

/** As text, so that numbers keep all their digits. `undefined`: the field is left out. */
function jsonOf(cell: string, types: readonly string[], separator: string): string | undefined {
  const takes = (...some: string[]) => some.some((type) => types.includes(type));
  const text = cell.trim();
  if (types.length === 0 || takes("string")) {
    return cell === "" && takes("null") ? "null" : JSON.stringify(cell);
  }
  if (text === "") {
    return takes("null") ? "null" : undefined;
  }
  // 1,234 may be a thousand.
  const isDecimalComma = separator !== "," && !/^[-+]?[1-9]\d{0,2},\d{3}$/.test(text);
  const [, sign, digits] =
    /^(?:\+|(-))?0*(\d+(?:\.\d+)?(?:e[-+]?\d+)?)$/i.exec(
      (isDecimalComma ? text.replace(",", ".") : text).replace(/^([-+]?)\./, "$10."),
    ) ?? [];
  if (digits && takes("number", "integer", "decimal")) {
    return takes("decimal") ? `"${sign ?? ""}${digits}"` : `${sign ?? ""}${digits}`;
  }
  if (takes("boolean") && /^(true|false|1|0)$/i.test(text)) {
    return String(/^[t1]/i.test(text));
  }
  if (takes("object", "array") && /^[[{]/.test(text)) {
    // Throws, so that a cell cannot add members.
    JSON.parse(text);
    return text;
  }
  return JSON.stringify(text);
}
