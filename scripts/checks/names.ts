import { readFileSync } from "node:fs";
import { filesMatching } from "./support.ts";

const readSources = (): [file: string, text: string][] =>
  filesMatching("src/**/*.ts").map((file) => [file, readFileSync(file, "utf8")]);
const captureAll = (text: string, pattern: RegExp) => [...text.matchAll(pattern)].map(([, capture = ""]) => capture);

function assertNoFindings(findings: readonly string[]): void {
  if (findings.length > 0) {
    throw new Error(findings.join("\n"));
  }
}

/** Checks that for each `{@link Name.member}`, some file declares the name and has the member. */
export function checkLinkTargets(): void {
  const files = readSources();
  const strippedSources = files.map(([, text]) => text.replace(/^\s*(\/\/|\/?\*).*$/gm, ""));
  const exists = (link: string) => {
    const [name, member] = link.split(".");
    const declared = new RegExp(`(interface|type|class|function|const) ${name}\\b`);
    return strippedSources.some(
      (code) => declared.test(code) && (!member || new RegExp(`\\b${member}\\??[:(<]`).test(code)),
    );
  };
  assertNoFindings(
    files.flatMap(([file, text]) =>
      captureAll(text, /\{@link ([\w.]+)/g).flatMap((link) =>
        exists(link) ? [] : `${file}: link target ${link} not found`,
      ),
    ),
  );
}

/** Checks that exported type names are unique within each of the library, the embedded broker and the CLI. */
export function checkUniqueTypeNames(): void {
  const types = readSources().flatMap(([file, text]) =>
    captureAll(text, /^export (?:abstract )?(?:interface|type|class) (\w+)/gm).map((name) => ({ file, name })),
  );
  const groups = Map.groupBy(
    types,
    ({ file, name }) => `${/^src\/(testing|cli)\//.exec(file)?.[1] ?? "library"}: ${name}`,
  );
  assertNoFindings(
    [...groups].flatMap(([name, declarations]) =>
      declarations.length > 1 ? `${name} in ${declarations.map(({ file }) => file)}` : [],
    ),
  );
}
