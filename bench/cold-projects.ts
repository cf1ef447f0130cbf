// The projects in which cold.ts starts its programs. Each is installed as its manual describes, because finding and
// reading the modules is a large part of a start.
import { cpSync, existsSync, mkdtempSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { pack } from "../scripts/pack.ts";
import { type RunResult, run, runOrThrow } from "../scripts/run.ts";

const { name, devDependencies } = JSON.parse(readFileSync("package.json", "utf8"));
const natsPackages = ["@nats-io/transport-node", "@nats-io/jetstream"];
const pinned = (dependency: string) => `${dependency}@${devDependencies[dependency]}`;

/** The programs that every project contains. */
export const programs = { empty: "cold-empty.mjs", client: "cold-start.mjs", nats: "cold-start-nats.mjs" } as const;

/** Installs the npm package of the built checkout `root` into a new project in `parent`, and returns the project. */
export async function installTarball(parent: string, root: string): Promise<string> {
  return createNpmProject(parent, [await pack(parent, root)]);
}

export function installNats(parent: string): Promise<string> {
  return createNpmProject(parent, natsPackages.map(pinned));
}

export function installNatsWithDeno(parent: string): Promise<string> {
  const imports = Object.fromEntries(natsPackages.map((dependency) => [dependency, `npm:${pinned(dependency)}`]));
  return installWithDeno(createProject(parent), programs.nats, { imports });
}

/** Links the package that JSR gets. A checkout that does not build one publishes its sources. */
export function linkDenoPackage(parent: string, root: string): Promise<string> {
  const built = join(root, "dist/deno");
  return existsSync(built) ? link(parent, built, ["."]) : linkSources(parent, root);
}

export function linkSources(parent: string, root: string): Promise<string> {
  return link(parent, root, ["deno.json", "src", "gen", "data"]);
}

let denoInfo: Promise<RunResult> | undefined;

/** Returns the environment of a new container, which has the installed packages but has never compiled them. */
export async function createEmptyCaches(parent: string): Promise<Record<string, string>> {
  denoInfo ??= run("deno", ["info", "--json"]);
  const folder = mkdtempSync(join(parent, "cache-"));
  symlinkSync(JSON.parse((await denoInfo).output).npmCache, join(folder, "npm"), "junction");
  return { DENO_DIR: folder, BUN_RUNTIME_TRANSPILER_CACHE_PATH: folder };
}

function link(parent: string, source: string, files: readonly string[]): Promise<string> {
  const project = createProject(parent);
  const copy = "./third_party/danube-client";
  for (const file of files) {
    cpSync(join(source, file), join(project, copy, file), { recursive: true });
  }
  const config = { links: [copy], imports: { [name]: `jsr:${name}` } };
  return installWithDeno(project, programs.client, config);
}

async function installWithDeno(project: string, program: string, config: object): Promise<string> {
  writeFileSync(join(project, "deno.json"), JSON.stringify(config));
  await runOrThrow("deno", ["install", "--entrypoint", program], { cwd: project });
  return project;
}

async function createNpmProject(parent: string, packages: readonly string[]): Promise<string> {
  const project = createProject(parent);
  writeFileSync(join(project, "package.json"), JSON.stringify({ type: "module" }));
  await runOrThrow("npm", ["install", "--prefer-offline", ...packages], { cwd: project });
  return project;
}

function createProject(parent: string): string {
  const project = mkdtempSync(join(parent, "project-"));
  for (const program of Object.values(programs)) {
    cpSync(join("bench", program), join(project, program));
  }
  return project;
}
