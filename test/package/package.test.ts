// Tests the published package: packs it once, installs it with only its dependencies, and then imports, type-checks,
// bundles and tests it with the tools that test/package/tools pins.

import { cpSync, existsSync, globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { convertV4MiniflareOptions, Miniflare } from "miniflare";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { startBrokerProcess } from "../../scripts/embedded.ts";
import { pack } from "../../scripts/pack.ts";
import { expectOutput, run, runOrThrow } from "../../scripts/run.ts";
import { pinnedInstall } from "../support/example-project.ts";
import { checkPackageManagers, checkWithPeerVersions, checkWithUserConnect, programs, tools } from "./installation.ts";
import { installRuntime } from "./versions/install.ts";

const toolbox = dirname(tools);
const command = "node_modules/@danube-messaging/client/dist/src/cli/main.js";

/** Where the package is installed, and how. */
interface Project {
  folder: string;
  /** Whether `@cfworker/json-schema` is installed too. */
  validating: boolean;
}

const folder = mkdtempSync(join(tmpdir(), "danube-package-"));
const plainProject: Project = { folder: join(folder, "plain"), validating: false };
const validating: Project = { folder: join(folder, "validating"), validating: true };
// Vite 7 bundles with Rollup, which has a test of its own.
const vites = process.env["ALL_CELLS"] ? ["vite7", "vite8"] : ["vite8"];
const bundlers = ["esbuild-cjs", "esbuild-esm", ...vites, "rollup", "webpack", "bun build", "deno bundle"];
const tarball = await pack(folder);

beforeAll(install, 600_000);
afterAll(() => rmSync(folder, { recursive: true, force: true }));

test("publint --strict reports no problems", () => runOrThrow("node", [join(toolbox, "lint.mjs"), tarball]));

// attw does not know that require() loads ES modules, and reports the .d.cts files that let TypeScript allow it.
const requireEsmRules = ["--ignore-rules", "cjs-resolves-to-esm", "false-cjs"];

test("attw reports no problems", () =>
  runOrThrow("node", [join(tools, "@arethetypeswrong/cli/dist/index.js"), tarball, ...requireEsmRules]));

// These tests run concurrently, because they wait for downloads.
test.concurrent("installs with each package manager", () => checkPackageManagers(folder, tarball));

test.concurrent("installs from git with npm and with Bun", () => fromGit(join(folder, "git")));

test.concurrent.each(["18.20.8", "24.24.0"])("reports that Node 26 is required when run on Node %s", (version) =>
  onOldNode(plainProject, version),
);

test.concurrent.each(["lowest", "newest"] as const)("works with the %s allowed versions of its dependencies", (bound) =>
  checkWithPeerVersions(bound, folder, tarball),
);

test.concurrent("works in an application that depends on Connect 2.3.2", () =>
  checkWithUserConnect("2.3.2", folder, tarball));

test("runs on Deno, Bun and Node", () => onRuntimes(plainProject));

test("loads a single instance of the package for import and require", () =>
  expectOutput("all exist once", "node", ["once.mjs"], { cwd: plainProject.folder }));

test("type-checks with TypeScript 5.9 and 7 in every module resolution mode", () => types(plainProject));

test("exports traces and metrics through the OpenTelemetry SDK", () => observed(plainProject));

test("applies mock.module() to require()", () =>
  runOrThrow("node", ["--experimental-test-module-mocks", "module-mock.cjs"], { cwd: plainProject.folder }));

test("works in CommonJS tests under jest", () => jest(plainProject));

describe.each([
  ["without the optional packages", plainProject],
  ["with an optional package", validating],
])("%s", (_, project) => {
  test.each(bundlers)("publishes from a bundle made with %s", (bundler) => bundled(project, bundler));

  test("publishes from a Worker bundled with wrangler", () => onWorkers(project));
});

test.each(["esbuild", ...vites].map((name) => `${name}-page`))("bundles for browsers with %s", async (bundler) => {
  await bundle(plainProject, bundler, "page.js");
});

test.each(["esbuild", ...vites].map((name) => `${name}-worker`))(
  "%s needs only cloudflare:sockets as an external module",
  async (bundler) => {
    const files = globSync(join(await bundle(plainProject, bundler, "page.js"), "**/*.js"));
    expect(files.filter((file) => readFileSync(file, "utf8").includes('"cloudflare:workers"'))).toHaveLength(1);
  },
);

async function install(): Promise<void> {
  // Cached between runs, like node_modules.
  const pinned = () => readFileSync(join(toolbox, "package-lock.json"), "utf8");
  const marker = join(tools, ".pinned");
  if (!existsSync(marker) || readFileSync(marker, "utf8") !== pinned()) {
    await runOrThrow("npm", ["ci", "--ignore-scripts", "--prefer-offline"], { cwd: toolbox });
    writeFileSync(marker, pinned());
  }
  mkdirSync(plainProject.folder);
  writeFileSync(join(plainProject.folder, "package.json"), JSON.stringify({ private: true, type: "module" }));
  await runOrThrow("npm", [...pinnedInstall, tarball], { cwd: plainProject.folder });
  for (const file of globSync("*.{js,mjs,cjs,ts,html}", { cwd: programs, exclude: ["*.test.ts"] }).concat(
    "wrangler.json",
  )) {
    cpSync(join(programs, file), join(plainProject.folder, file));
  }
  for (const optional of ["@cfworker", "@opentelemetry", "avsc"]) {
    if (existsSync(join(plainProject.folder, "node_modules", optional))) {
      throw new Error(`optional dependency ${optional} was unexpectedly installed`);
    }
  }
  cpSync(plainProject.folder, validating.folder, { recursive: true });
  const library = "node_modules/@cfworker/json-schema";
  cpSync(library, join(validating.folder, library), { recursive: true });
}

const arrived = "hello";

/**
 * Installs from a git copy of this checkout. The copy omits the dev dependencies that the build does not need, because
 * npm installs them all for a git dependency.
 */
async function fromGit(folder: string): Promise<void> {
  const repository = join(folder, "repository");
  const { output: files } = await run("git", ["ls-files", "--cached", "--others", "--exclude-standard"]);
  for (const file of files.split("\n").filter((name) => name !== "" && existsSync(name))) {
    cpSync(file, join(repository, file));
  }
  const manifest = JSON.parse(readFileSync("package.json", "utf8")) as { devDependencies: Record<string, string> };
  const { typescript, rollup } = manifest.devDependencies;
  writeFileSync(
    join(repository, "package.json"),
    JSON.stringify({ ...manifest, devDependencies: { typescript, rollup } }),
  );
  rmSync(join(repository, "package-lock.json"));
  const git = (...args: string[]) =>
    runOrThrow("git", ["-c", "user.name=test", "-c", "user.email=test@localhost", ...args], { cwd: repository });
  await git("init", "--quiet");
  await git("add", "--all");
  await git("commit", "--quiet", "--message", "All");

  const installations: [name: string, command: string[], runtimes: string[]][] = [
    ["npm", ["npm", "install"], ["node"]],
    ["bun", ["bun", "add", "--trust"], ["node", "bun"]],
  ];
  for (const [name, [installer = "", ...args], runtimes] of installations) {
    const project = join(folder, name);
    mkdirSync(project);
    writeFileSync(join(project, "package.json"), JSON.stringify({ private: true, type: "module" }));
    cpSync(join(programs, "main.mjs"), join(project, "main.mjs"));
    await runOrThrow(installer, [...args, `git+file://${repository}`], { cwd: project });
    for (const runtime of runtimes) {
      await expectOutput(arrived, runtime, ["main.mjs"], { cwd: project });
    }
  }
}

async function onRuntimes({ folder: cwd }: Project): Promise<void> {
  const deno = ["run", "-A", "--node-modules-dir=manual", "--no-config"];
  await expectOutput(arrived, "node", ["main.mjs"], { cwd });
  await expectOutput(arrived, "deno", [...deno, "main.mjs"], { cwd });
  await expectOutput(arrived, "bun", ["main.mjs"], { cwd });
  await expectOutput("every line arrived, once and in order", "node", [command, "quickstart"], { cwd });
}

async function onOldNode({ folder: cwd }: Project, version: string): Promise<void> {
  const node = await installRuntime("node", version);
  const expectedText = `requires Node 26 or later; found Node ${version}`;
  await expectOutput(expectedText, node, ["main.mjs"], { cwd, code: 1 });
  await expectOutput(expectedText, node, [command, "quickstart"], { cwd, code: 1 });
}

async function types({ folder }: Project): Promise<void> {
  const compilers = { "5.9": join(tools, "typescript/bin/tsc"), "7": resolve("node_modules/typescript/bin/tsc") };
  const node = { types: ["node"], typeRoots: [resolve("node_modules/@types")], lib: ["es2023"], skipLibCheck: true };
  const projects: Record<string, { type?: string; options: object }> = {
    "nodenext, ES modules": { type: "module", options: { module: "nodenext", ...node } },
    "nodenext, CommonJS": { options: { module: "nodenext", ...node } },
    "node16, CommonJS": { options: { module: "node16", ...node } },
    commonjs: { options: { module: "commonjs", ...node } },
    bundler: { type: "module", options: { module: "esnext", moduleResolution: "bundler", ...node } },
    // Bun projects set this condition.
    "bundler, with the condition bun": {
      type: "module",
      options: { module: "esnext", moduleResolution: "bundler", customConditions: ["bun"], ...node },
    },
    // Without skipLibCheck, so that our declarations and those that they import are checked too.
    "a page": { type: "module", options: { module: "nodenext", lib: ["es2023", "dom"], types: [] } },
  };
  for (const [name, { type, options }] of Object.entries(projects)) {
    const project = join(folder, "types", name.replace(/\W+/g, "-"));
    mkdirSync(project, { recursive: true });
    cpSync(join(programs, "types.ts"), join(project, "types.ts"));
    writeFileSync(join(project, "package.json"), JSON.stringify({ type }));
    const compilerOptions = {
      target: "es2022",
      strict: true,
      exactOptionalPropertyTypes: true,
      noEmit: true,
      ...options,
    };
    writeFileSync(join(project, "tsconfig.json"), JSON.stringify({ compilerOptions, files: ["types.ts"] }));
    for (const [version, compiler] of Object.entries(compilers)) {
      const { code, output } = await run("node", [compiler, "-p", project]);
      if (code !== 0) {
        throw new Error(`TypeScript ${version}, ${name}:\n${output}`);
      }
    }
  }
}

/** Type-checks and runs a program that uses the OpenTelemetry SDK. */
async function observed({ folder: projectFolder }: Project): Promise<void> {
  const cwd = join(projectFolder, "../observed");
  const scope = "@opentelemetry";
  cpSync(projectFolder, cwd, { recursive: true });
  cpSync(join(tools, scope), join(cwd, "node_modules", scope), { recursive: true });
  const compilerOptions = {
    strict: true,
    module: "nodenext",
    target: "es2023",
    noEmit: true,
    types: [],
    skipLibCheck: true,
    checkJs: true,
  };
  writeFileSync(join(cwd, "tsconfig.json"), JSON.stringify({ compilerOptions, files: ["telemetry.mjs"] }));
  await runOrThrow("tsc", ["-p", cwd]);
  await expectOutput("send > process > ack; 2 sent, 2 consumed", "node", ["telemetry.mjs"], { cwd });
}

async function jest({ folder: cwd }: Project): Promise<void> {
  await runOrThrow("node", ["--experimental-vm-modules", join(tools, "jest/bin/jest.js"), "--rootDir", cwd], { cwd });
  // Uses the configuration from the docs, with the path of the locally installed preset.
  const [, recipe = ""] = /## Jest.*?```json\n(.*?)```/s.exec(readFileSync("docs/testing.md", "utf8")) ?? [];
  const config = recipe.replace('"@babel/preset-env"', JSON.stringify(join(tools, "@babel/preset-env"))).trim();
  await runOrThrow("node", [join(tools, "jest/bin/jest.js"), "--rootDir", cwd, "--config", config], { cwd });
}

/** Bundles a program and returns the output folder, from which no packages can be resolved. */
async function bundle({ folder: cwd }: Project, bundler: string, file: string): Promise<string> {
  const out = mkdtempSync(join(cwd, "../out-"));
  const main = join(out, "main.mjs");
  const commands: Record<string, [string, ...string[]]> = {
    "bun build": ["bun", "build", file, "--target=node", `--outfile=${main}`],
    "deno bundle": ["deno", "bundle", "--node-modules-dir=manual", file, "-o", main],
  };
  const [name, ...args] = commands[bundler] ?? ["node", join(toolbox, "bundle.mjs"), bundler, file, out];
  await runOrThrow(name, args, { cwd });
  return out;
}

/** The expected output: an installed validator is bundled, and a missing one is reported as UNSUPPORTED. */
const expected = ({ validating }: Project) => `1 sent, ${validating ? "SCHEMA_REJECTED" : "UNSUPPORTED"}`;

async function bundled(project: Project, bundler: string): Promise<void> {
  await using broker = await startBrokerProcess();
  const out = await bundle(project, bundler, "program.js");
  const [main = ""] = globSync(join(out, "main.{mjs,cjs}"));
  await expectOutput(expected(project), "node", [main], { cwd: out, env: { DANUBE_URL: broker.urls.join() } });
}

async function onWorkers(project: Project): Promise<void> {
  await using broker = await startBrokerProcess();
  const out = mkdtempSync(join(project.folder, "../out-"));
  const wrangler = join(tools, "wrangler/bin/wrangler.js");
  const env = { WRANGLER_SEND_METRICS: "false" };
  await runOrThrow("node", [wrangler, "deploy", "--dry-run", "--outdir", out], { cwd: project.folder, env });
  const worker = new Miniflare(
    convertV4MiniflareOptions({
      modules: [{ type: "ESModule", path: "worker.js", contents: readFileSync(join(out, "worker.js"), "utf8") }],
      compatibilityDate: "2026-07-01",
      bindings: { DANUBE_URL: broker.urls.join() },
    }),
  );
  try {
    const body = await (await worker.dispatchFetch("http://worker.invalid/")).text();
    if (body !== expected(project)) {
      throw new Error(`unexpected Worker response: expected ${expected(project)}, received ${body}`);
    }
  } finally {
    await worker.dispose();
  }
}
