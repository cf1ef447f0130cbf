import { readFileSync } from "node:fs";

/** Checks that docs/errors.md has exactly one row for each error and warning code. */
export function checkCodesDocumented(): void {
  const page = readFileSync("docs/errors.md", "utf8");
  const documented = [...page.matchAll(/^\| \[?`([A-Z_]+)`/gm)].map(([, code]) => code);
  const declared = [
    ...extractCodes("src/errors.ts", "export type DanubeErrorCode ="),
    ...extractCodes("src/events.ts", "  code:\n"),
    ...extractCodes("src/events.ts", "export type StallCode ="),
  ];
  const missing = declared.filter((code) => !documented.includes(code));
  const unknown = documented.filter((code) => !declared.includes(code));
  const duplicates = documented.filter((code, i) => documented.indexOf(code) !== i);
  if (missing.length > 0 || unknown.length > 0 || duplicates.length > 0) {
    throw new Error(
      `docs/errors.md does not match the error codes: missing [${missing}], unknown [${unknown}], duplicate [${duplicates}]`,
    );
  }
}

/** Extracts the members of the union type that follows `marker`. */
function extractCodes(file: string, marker: string): (string | undefined)[] {
  const [, declaration = ""] = readFileSync(file, "utf8").split(marker);
  const codes = [...declaration.slice(0, declaration.indexOf('";')).matchAll(/^ +\| "([A-Z_]+)/gm)].map(
    ([, code]) => code,
  );
  if (codes.length === 0) {
    throw new Error(`no codes found after "${marker}" in ${file}`);
  }
  return codes;
}
