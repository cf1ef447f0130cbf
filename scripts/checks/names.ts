import { readFileSync } from "node:fs";
import { join } from "node:path/posix";
import { filesMatching } from "./support.ts";

const sources = (): [file: string, text: string][] =>
  filesMatching("src/**/*.ts").map((file) => [file, readFileSync(file, "utf8")]);
const isComment = (line: string) => /^\s*(\/\/|\/?\*)/.test(line);
const all = (text: string, pattern: RegExp) => [...text.matchAll(pattern)].map(([, found = ""]) => found);

function refuse(findings: readonly string[]): void {
  if (findings.length > 0) {
    throw new Error(findings.join("\n"));
  }
}

/** Checks that for each `{@link Name.member}`, some file declares the name and has the member. */
export function linksLeadSomewhere(): void {
  const files = sources();
  const codes = files.map(([, text]) => text.replace(/^\s*(\/\/|\/?\*).*$/gm, ""));
  const exists = (link: string) => {
    const [name, member] = link.split(".");
    const declared = new RegExp(`(interface|type|class|function|const) ${name}\\b`);
    return codes.some((code) => declared.test(code) && (!member || new RegExp(`\\b${member}\\??[:(<]`).test(code)));
  };
  refuse(
    files.flatMap(([file, text]) =>
      all(text, /\{@link ([\w.]+)/g).flatMap((link) => (exists(link) ? [] : `${file}: link target ${link} not found`)),
    ),
  );
}

/** Checks that exported type names are unique within each of the library, the embedded broker and the CLI. */
export function typesHaveOwnNames(): void {
  const types = sources().flatMap(([file, text]) =>
    all(text, /^export (?:abstract )?(?:interface|type|class) (\w+)/gm).map((name) => ({ file, name })),
  );
  const groups = Map.groupBy(
    types,
    ({ file, name }) => `${/^src\/(testing|cli)\//.exec(file)?.[1] ?? "library"}: ${name}`,
  );
  refuse([...groups].flatMap(([name, same]) => (same.length > 1 ? `${name} in ${same.map(({ file }) => file)}` : [])));
}

/** Files that are kept separate so that an entry point, a bundler or a maintainer can omit them. */
const apart = /\/(workarounds\/|entries\/|tables\/|open-reader|index\.ts|version\.ts)/;
const fewLines = 15;

export function smallFilesHaveSeveralUsers(): void {
  const files = sources();
  const imported = files.flatMap(([file, text]) =>
    [...new Set(all(text, /from "(\.[^"]+)"/g))].map((to) => join(file, "..", to)),
  );
  const isAlone = (file: string) => imported.filter((one) => one === file).length === 1 && !apart.test(file);
  refuse(files.flatMap(([file, text]) => (text.trimEnd().split("\n").length <= fewLines && isAlone(file) ? file : [])));
}

export function commentsNameWhoActs(): void {
  const isRiddle = (line: string) => isComment(line) && /(?<!")\b(whoever|(no|some|any|every)body)\b/i.test(line);
  refuse(
    sources().flatMap(([file, text]) => text.split("\n").flatMap((line) => (isRiddle(line) ? `${file}: ${line}` : []))),
  );
}
