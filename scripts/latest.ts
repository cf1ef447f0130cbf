// Tests a copy of the project with the latest release of every package that applications choose themselves, even beyond
// the peer ranges. A scheduled workflow runs this, because another project's release must not block a commit.
//
//   npm run latest
import { spawnSync } from "node:child_process";
import { cpSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { run } from "./run.ts";

type Versions = Record<string, string>;

/** The development dependencies that applications never combine with the client. All others are updated. */
const ownTools =
  /^(@biomejs\/|@bufbuild\/|@grpc\/|@microsoft\/|@nats-io\/|@vitest\/|(esbuild|fast-check|flatted|knip|playwright-core|rollup|tinyexec|vitest)$)/;

const applications = ["examples/nestjs", "examples/nextjs", "examples/telemetry"];

/** The arguments of `npm test`: the tests of schemas and private APIs, the manual's programs, and the examples. */
const testRuns = [
  ["--suite", "unit", "unit/schema/", "unit/registry/", "unit/otel/", "unit/testing/", "unit/leaks"],
  ["--suite", "faults", "readable"],
  ["--suite", "cli", "schema"],
  ["--suite", "smoke,docs,examples,workers"],
  ["--suite", "browser", "--browser", "chromium", "frameworks"],
];

const copy = mkdtempSync(join(tmpdir(), "danube-latest-"));
const { output: files } = await run("git", ["ls-files", "--cached", "--others", "--exclude-standard"]);
for (const file of files.split("\n").filter((name) => existsSync(name))) {
  cpSync(file, join(copy, file));
}
// The lockfile would keep the old versions of indirect dependencies.
rmSync(join(copy, "package-lock.json"));

const root = await edit("package.json", async ({ devDependencies, peerDependencies }) => {
  await updateToLatest(devDependencies);
  allowAnyVersion(peerDependencies);
});
await edit("packages/nestjs/package.json", ({ peerDependencies }) => allowAnyVersion(peerDependencies));
await edit("deno.json", ({ imports = {} }) => {
  for (const name of Object.keys(root["peerDependencies"] ?? {})) {
    imports[name] = `npm:${name}@${root["devDependencies"]?.[name]}`;
  }
});
for (const application of applications) {
  await edit(`${application}/package.json`, ({ dependencies }) => updateToLatest(dependencies));
}

// The latest releases of two packages may not accept each other yet.
if (!npm("install", "--force")) {
  throw new Error(`the installation failed in ${copy}`);
}
const failedRuns = testRuns.filter((args) => !npm("test", "--", ...args));
for (const args of failedRuns) {
  console.error(`failed in ${copy}: LATEST=1 npm test -- ${args.join(" ")}`);
}
if (failedRuns.length > 0) {
  process.exit(1);
}
rmSync(copy, { recursive: true });

type Manifest = Partial<Record<string, Versions>>;

async function edit(file: string, change: (manifest: Manifest) => unknown): Promise<Manifest> {
  const manifest: Manifest = JSON.parse(readFileSync(file, "utf8"));
  await change(manifest);
  writeFileSync(join(copy, file), JSON.stringify(manifest, undefined, 2));
  return manifest;
}

async function updateToLatest(versions: Versions = {}): Promise<void> {
  // An alias is an earlier release on purpose.
  const chosen = Object.entries(versions).filter(
    ([name, pinned]) => !ownTools.test(name) && !pinned.startsWith("npm:"),
  );
  for (const [name, pinned] of chosen) {
    const { code, output } = await run("npm", ["view", name, "dist-tags.latest", "--loglevel=error"]);
    if (code !== 0) {
      throw new Error(`cannot find the latest version of ${name}:\n${output}`);
    }
    versions[name] = output.trim();
    console.log(`${name} ${versions[name]}${versions[name] === pinned ? "" : ` (pinned: ${pinned})`}`);
  }
}

function allowAnyVersion(ranges: Versions = {}): void {
  for (const name of Object.keys(ranges)) {
    ranges[name] = "*";
  }
}

function npm(...args: string[]): boolean {
  return spawnSync("npm", args, { cwd: copy, stdio: "inherit", env: { ...process.env, LATEST: "1" } }).status === 0;
}
