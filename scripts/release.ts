// The version, which package.json has, and what repeats it.
//
//   npm version 0.2.0                      writes it everywhere, commits and tags: npm runs `ready` before, and `write`
//   node scripts/release.ts check v0.2.0   fails where the tag doesn't fit, or the package isn't this repository's
import { readFileSync, writeFileSync } from "node:fs";
import process from "node:process";

/** The files that repeat the version, and where in them. */
const copies: Readonly<Record<string, RegExp>> = {
  "deno.json": /(?<=^ {2}"version": ")[^"]+/m,
  "README.md": /(?<=danube-messaging-client-)[\w.-]+(?=\.tgz)/g,
  "src/cli/version.ts": /(?<=^export const version = ")[^"]+/m,
};

const changelog = "CHANGELOG.md";
const unreleased = "## [Unreleased]\n";

const manifest = () =>
  JSON.parse(readFileSync("package.json", "utf8")) as { version: string; repository: { url: string } };

/** Throws where a copy of the version is another. */
export function checkVersion(): void {
  const { version } = manifest();
  for (const [file, place] of Object.entries(copies)) {
    const [found] = readFileSync(file, "utf8").match(place) ?? [];
    if (found !== version) {
      throw new Error(`${file} has version ${found}, and package.json has ${version}`);
    }
  }
}

/** What the changelog has before and after the heading of what is not released. */
function changelogParts(): [before: string, changes: string] {
  const [before = "", changes = ""] = readFileSync(changelog, "utf8").split(unreleased);
  if (/^\s*(## |$)/.test(changes)) {
    throw new Error(`${changelog} has nothing under ${unreleased}`);
  }
  return [before, changes];
}

function write(): void {
  const { version } = manifest();
  for (const [file, place] of Object.entries(copies)) {
    writeFileSync(file, readFileSync(file, "utf8").replace(place, version));
  }
  checkVersion();
  const [before, changes] = changelogParts();
  const today = new Date().toISOString().slice(0, 10);
  writeFileSync(changelog, `${before}${unreleased}\n## [${version}] - ${today}\n${changes}`);
}

/** Before anything is tested, since npm refuses the package only at the end. */
function check(tag: string, repository = process.env["GITHUB_REPOSITORY"]): void {
  const { version, repository: own } = manifest();
  checkVersion();
  if (tag !== `v${version}`) {
    throw new Error(`the tag is ${tag}, and package.json has version ${version}`);
  }
  if (!readFileSync(changelog, "utf8").includes(`\n## [${version}] - `)) {
    throw new Error(`${changelog} has no section for ${version}: npm version writes it`);
  }
  if (repository !== undefined && own.url !== `git+https://github.com/${repository}.git`) {
    throw new Error(
      `"repository" in package.json is ${own.url}: npm takes the package from there only, not ${repository}`,
    );
  }
}

if (import.meta.main) {
  const [command = "", tag = ""] = process.argv.slice(2);
  const commands: Record<string, () => void> = { ready: changelogParts, write, check: () => check(tag) };
  try {
    const run = commands[command];
    if (!run) {
      throw new Error("usage: release.ts ready, or write, or check TAG");
    }
    run();
  } catch (error) {
    console.error((error as Error).message);
    process.exitCode = 1;
  }
}
