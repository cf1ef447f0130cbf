// Follows the commands of docs/install.md, from the clone to a frozen install on another machine.

import { globSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, posix, resolve } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { readJsrManifest } from "../../scripts/checks/manifests.ts";
import { pack } from "../../scripts/pack.ts";
import { executableOf } from "../../scripts/runtimes.ts";
import { codeWith } from "../support/doc-blocks.ts";
import { serveJsr } from "./install-recipes/jsr.ts";
import { createMachine, type Machine, pathWith, pathWithOnly } from "./install-recipes/machine.ts";
import { exampleCopy, gitRecipe, recipeFor } from "./install-recipes/manual.ts";
import { createPrebuiltOrigin, createSourceOrigin, lockedVersion, type Revision } from "./install-recipes/origin.ts";
import { serve } from "./installation.ts";
import { installProgram, installRuntime } from "./versions/install.ts";

const { name, exports } = readJsrManifest();
const folder = mkdtempSync(join(tmpdir(), "danube-recipes-"));
const prebuiltOrigin = await createPrebuiltOrigin(join(folder, "prebuilt"));
const sourceOrigin = await createSourceOrigin(join(folder, "source"));
const [npmRegistry, jsr] = [await serve(await pack(folder)), await serveJsr()];
const registries = { npm_config_registry: npmRegistry.url, BUN_CONFIG_REGISTRY: npmRegistry.url, JSR_URL: jsr.url };

afterAll(() => {
  npmRegistry.close();
  jsr.close();
  rmSync(folder, { recursive: true, force: true });
});

type Installer = "deno" | "bun" | "npm";
const installers: [Installer, version: string][] = [
  ["deno", lockedVersion("deno")],
  ["bun", lockedVersion("bun")],
  ["npm", "12.2.3"],
];
if (process.env["ALL_CELLS"]) {
  installers.push(["deno", "2.1.4"], ["deno", "2.4.4"], ["deno", "2.6.0"], ["bun", "1.4.0"], ["npm", "11.19.1"]);
}

test("the README has the recipe for Node", () => {
  const [create, copy] = ["npm init", "npm pack"].map((marker) => codeWith("docs/install.md", marker, "sh").trim());
  expect(codeWith("README.md", "npm pack", "sh").trim()).toBe(`${create}\n${copy}`);
});

describe.concurrent.each(installers)("%s %s", (installer, version) => {
  const runtime = installer === "npm" ? "node" : installer;
  const recipe = () => recipeFor(runtime, version);
  const start = { deno: "deno run --allow-net", bun: "bun --no-install", node: "node" }[runtime];
  const origin = installer === "deno" ? sourceOrigin : prebuiltOrigin;
  let path: string;

  beforeAll(async () => {
    const bin = await binOf(installer, version);
    // Deno must build the client without Node.
    path = installer === "deno" ? await pathWithOnly(bin, folder) : pathWith(bin);
    expect(await createMachine(folder, path).sh(".", `${installer} --version`)).toContain(version);
  }, 600_000);

  /** Clones the first commit, and creates a project that does not have the client yet. */
  async function createLaptop(): Promise<Machine> {
    const laptop = createMachine(folder, path);
    await laptop.sh(".", `git clone --quiet ${origin.url} danube-client`);
    await laptop.sh("danube-client", `git reset --quiet --hard ${origin.commits.first}\n${recipe().create}`);
    // `bun init` and GitHub's template for Node ignore tarballs and dist, and other templates match the Deno copy.
    await laptop.sh(
      "shop",
      "git init --quiet && printf 'node_modules\\ndist\\n*.tgz\\nlib/\\ngen/\\n*.js\\n' > .gitignore",
    );
    await laptop.sh("shop", `cp "${resolve("test/package/main.mjs")}" .`);
    return laptop;
  }

  /** Publishes a message, and returns the revision of the client that did it. The registries' client has none. */
  async function publish(machine: Machine, env = {}): Promise<Revision | undefined> {
    const output = await machine.sh("shop", `${start} main.mjs`, env);
    expect(output).toContain("hello");
    return /^revision (\w+)$/m.exec(output)?.[1] as Revision | undefined;
  }

  /** Commits the project, and installs it on `server` while the clone of the client is unavailable. */
  async function deploy(laptop: Machine, server: Machine, env = {}): Promise<Revision | undefined> {
    await laptop.sh("shop", "git add --all && git commit --quiet --message shop && mv ../danube-client ../hidden");
    await server.sh(".", `if [ -d shop ]; then git -C shop pull; else git clone "${laptop.home}/shop"; fi`);
    await server.sh("shop", recipe().frozenInstall, env);
    const revision = await publish(server, env);
    expect(await server.sh("shop", "git status --short"), "files that the installation changed").toBe("");
    await laptop.sh(".", "mv hidden danube-client");
    return revision;
  }

  test("a project installs without the clone, upgrades, and switches to the registry", async () => {
    const [laptop, server] = [await createLaptop(), createMachine(folder, path)];
    await laptop.sh("shop", recipe().copy);
    expect(await publish(laptop)).toBe("first");
    expect(await deploy(laptop, server)).toBe("first");

    // The server keeps its caches and its installation, and the package keeps its version.
    await laptop.sh("shop", `git -C ../danube-client pull\n${recipe().upgrade}`);
    expect(await publish(laptop)).toBe("second");
    expect(await deploy(laptop, server)).toBe("second");

    await laptop.sh("shop", recipe().switchToRegistry, registries);
    expect(await publish(laptop, registries)).toBeUndefined();
    expect(await deploy(laptop, createMachine(folder, path), registries)).toBeUndefined();
  });

  if (installer === "npm") {
    test("a project installs a commit from git, and upgrades", async () => {
      const laptop = await createLaptop();
      await laptop.sh("shop", gitRecipe(origin.url, origin.commits.first));
      expect(await publish(laptop)).toBe("first");
      await laptop.sh("shop", gitRecipe(origin.url, origin.commits.second));
      expect(await publish(laptop)).toBe("second");
      expect(await deploy(laptop, createMachine(folder, path))).toBe("second");
    });
  }

  if (installer === "deno") {
    test("the machines have no Node", async () => {
      await expect(createMachine(folder, path).sh(".", "node --version")).rejects.toThrow("code 127");
    });

    test("a project gets built modules with types and doc comments, and keeps them if a build fails", async () => {
      const laptop = await createLaptop();
      await laptop.sh("shop", recipe().copy);
      const copy = join(laptop.home, "shop/third_party/danube-client");
      expect(globSync("**/*.ts", { cwd: copy, exclude: ["**/*.d.ts"] })).toEqual([]);

      const check = (call: string) =>
        laptop.sh("shop", `echo 'import { connect } from "${name}"; ${call}' > call.ts && deno check call.ts`);
      await check('connect("localhost").createProducer({ topic: "orders" });');
      await expect(check('connect("localhost").createProducer({ topic: 7 });')).rejects.toThrow(
        "Type 'number' is not assignable to type 'string'",
      );
      expect(await laptop.sh("shop", `deno doc ${copy}/src/entries/main.js`)).toContain("Creates a client.");

      await laptop.sh("danube-client", "echo 'export {' >> src/entries/main.ts");
      await expect(laptop.sh("shop", recipe().copy)).rejects.toThrow("tsc exited with code");
      expect(await publish(laptop)).toBe("first");
    });

    test("a project that links a copy of the sources runs, and passes deno check", async () => {
      const laptop = await createLaptop();
      const archive = "archive --prefix=third_party/danube-client/ HEAD deno.json src gen data LICENSE";
      await laptop.sh("shop", `git -C ../danube-client ${archive} | tar -xf -`);
      expect(await publish(laptop)).toBe("first");
      const imports = Object.keys(exports).map((entry) => `import "${posix.join(name, entry)}";`);
      await laptop.sh("shop", `echo '${imports.join("\n")}' > everything.ts && deno check everything.ts`);
    });
  }

  if (installer === "deno" && version === lockedVersion("deno")) {
    test("copied examples pass deno check, and deno fmt leaves the client alone", async () => {
      const laptop = await createLaptop();
      const copies = ["service", "outbox"].map((name) => exampleCopy().replace("service", name));
      await laptop.sh(
        "shop",
        [recipe().copy, ...copies, addOutboxPackages(), "deno check service/*.ts outbox/*.ts"].join("\n"),
      );
      await laptop.sh("shop", "git add --all && deno fmt && git diff --exit-code --stat third_party");
    });
  }
});

/** The command of the outbox's README for Deno, with pinned versions. */
function addOutboxPackages(): string {
  const names = codeWith("examples/outbox/README.md", "npm install", "sh").trim().split(" ").slice(2);
  return `deno add --npm ${names.map((name) => `${name}@${lockedVersion(name)}`).join(" ")}`;
}

/** Returns a folder that contains this version of the installer. */
async function binOf(installer: Installer, version: string): Promise<string> {
  if (installer === "npm") {
    return join(await installProgram("npm", version), "node_modules/.bin");
  }
  const isLocked = version === lockedVersion(installer);
  const executable = isLocked ? executableOf(installer) : await installRuntime(installer, version);
  // Bun's executable is called bun.exe on every platform.
  return installer === "bun" ? join(executable, "../../../.bin") : dirname(executable);
}
