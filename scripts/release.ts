// Keeps the version in package.json and its copies in sync.
//
//   npm version 0.2.0                      updates every copy, commits and tags; npm runs `ready`, then `write`
//   node scripts/release.ts check v0.2.0   verifies the tag, the changelog and the repository links
import { readFileSync, writeFileSync } from "node:fs";
import process from "node:process";

const tarballVersion = /(?<=danube-messaging-client-)[\w.-]+(?=\.tgz)/g;

/** The files that repeat the version, with a pattern that matches it. */
const versionPatterns: Readonly<Record<string, RegExp>> = {
  "deno.json": /(?<=^ {2}"version": ")[^"]+/m,
  "README.md": tarballVersion,
  "docs/install.md": tarballVersion,
  "src/cli/version.ts": /(?<=^export const version = ")[^"]+/m,
};

const changelog = "CHANGELOG.md";
const unreleased = "## [Unreleased]\n";

interface Manifest {
  version: string;
  repository?: { url: string };
  bugs?: string;
  homepage?: string;
}

const readManifest = (folder = ".") => JSON.parse(readFileSync(`${folder}/package.json`, "utf8")) as Manifest;

/** Throws if a copy of the version differs. */
export function checkVersion(): void {
  const { version } = readManifest();
  for (const [file, pattern] of Object.entries(versionPatterns)) {
    const [actual] = readFileSync(file, "utf8").match(pattern) ?? [];
    // A page that installs from the registries names no tarball.
    if (actual !== version && (actual !== undefined || pattern !== tarballVersion)) {
      throw new Error(`version mismatch in ${file}: expected ${version}, found ${actual}`);
    }
  }
}

/** Splits the changelog at the Unreleased heading. */
function changelogParts(): [before: string, changes: string] {
  const [before = "", changes = ""] = readFileSync(changelog, "utf8").split(unreleased);
  if (/^\s*(## |$)/.test(changes)) {
    throw new Error(`${changelog} has nothing under ${unreleased}`);
  }
  return [before, changes];
}

function write(): void {
  const { version } = readManifest();
  for (const [file, pattern] of Object.entries(versionPatterns)) {
    writeFileSync(file, readFileSync(file, "utf8").replace(pattern, version));
  }
  checkVersion();
  const [before, changes] = changelogParts();
  const today = new Date().toISOString().slice(0, 10);
  writeFileSync(changelog, `${before}${unreleased}\n## [${version}] - ${today}\n${changes}`);
}

/** Runs before the tests, because npm would reject the package only after them. */
function check(tag: string, repository = process.env["GITHUB_REPOSITORY"]): void {
  const { version } = readManifest();
  checkVersion();
  if (tag !== `v${version}`) {
    throw new Error(`tag mismatch: expected v${version}, received ${tag}`);
  }
  if (!readFileSync(changelog, "utf8").includes(`\n## [${version}] - `)) {
    throw new Error(`${changelog} has no section for ${version}; run npm version`);
  }
  if (repository !== undefined) {
    checkLinks(repository);
  }
}

/** npm accepts a package only from the repository that it links to. */
function checkLinks(repository: string): void {
  const home = `https://github.com/${repository}`;
  for (const folder of [".", "packages/nestjs"]) {
    const { repository: linked, bugs, homepage } = readManifest(folder);
    if (linked?.url !== `git+${home}.git` || !bugs || !homepage) {
      const links = `repository.type=git repository.url=git+${home}.git bugs=${home}/issues homepage=${home}`;
      throw new Error(`${folder}/package.json must link to ${repository}; in that folder, run: npm pkg set ${links}`);
    }
  }
}

if (import.meta.main) {
  const [command = "", tag = ""] = process.argv.slice(2);
  const commands: Record<string, () => void> = { ready: changelogParts, write, check: () => check(tag) };
  try {
    const run = commands[command];
    if (!run) {
      throw new Error("usage: release.ts ready | write | check TAG");
    }
    run();
  } catch (error) {
    console.error((error as Error).message);
    process.exitCode = 1;
  }
}
