import { readFileSync } from "node:fs";

/** Checks that docs/errors.md has exactly one row for each error and warning code. */
export function codesAreDocumented(): void {
  const page = readFileSync("docs/errors.md", "utf8");
  const documented = [...page.matchAll(/^\| \[?`([A-Z_]+)`/gm)].map(([, code]) => code);
  const known = [
    ...codesIn("src/errors.ts", "export type DanubeErrorCode ="),
    ...codesIn("src/events.ts", "  code:\n"),
    ...codesIn("src/events.ts", "export type StallCode ="),
  ];
  const missing = known.filter((code) => !documented.includes(code));
  const foreign = documented.filter((code) => !known.includes(code));
  const twice = documented.filter((code, i) => documented.indexOf(code) !== i);
  if (missing.length > 0 || foreign.length > 0 || twice.length > 0) {
    throw new Error(
      `docs/errors.md does not match the error codes: missing [${missing}], unknown [${foreign}], duplicate [${twice}]`,
    );
  }
}

/** Extracts the members of the union type that follows `begin`. */
function codesIn(file: string, begin: string): (string | undefined)[] {
  const [, declaration = ""] = readFileSync(file, "utf8").split(begin);
  const codes = [...declaration.slice(0, declaration.indexOf('";')).matchAll(/^ +\| "([A-Z_]+)/gm)].map(
    ([, code]) => code,
  );
  if (codes.length === 0) {
    throw new Error(`no codes found after "${begin}" in ${file}`);
  }
  return codes;
}
