import { fileURLToPath } from "node:url";
import type { Plugin, TestProjectInlineConfiguration, ViteUserConfig } from "vitest/config";
import { buildOnDemand } from "./build.ts";
import { runtimePool } from "./pool.ts";
import type { SelectedRun } from "./select.ts";
import { LongFilesFirst } from "./sequencer.ts";
import { type Suite, tags, workersByStage } from "./suites.ts";

/**
 * The simulation runs its bundles as they are. Coverage would apply their offsets to Vite's transformed code, unless that
 * transformation fails. `test/package/source-maps.test.ts` checks the result.
 */
const untransformedBundles: Plugin = {
  name: "untransformed-bundles",
  load(id) {
    if (id.includes("/.test-results/bundles-")) {
      throw new Error(`${id} is not a module`);
    }
  },
};

/** The vitest configuration for these runs. With `coverage`, every test imports the sources. */
export function configFor(runs: readonly SelectedRun[], coverage = false): ViteUserConfig {
  return {
    plugins: [buildOnDemand(), untransformedBundles],
    resolve: { alias: packageAlias(coverage) },
    test: {
      projects: runs.map((run) => projectOf(run, coverage)),
      globalSetup: ["test/support/runner/global-setup.ts"],
      sequence: { sequencer: LongFilesFirst },
      // For FILE:LINE filters, and to find the rows of a table.
      includeTaskLocation: true,
      coverage: {
        // The simulation's bundles count towards the sources that their source maps name.
        include: ["src/**/*.ts", ".test-results/bundles-*/*.js"],
        excludeAfterRemap: true,
        reporter: ["text-summary", "html"],
      },
    },
  };
}

function projectOf(
  { name, suite, run, stage = suite.stage, include, exclude }: SelectedRun,
  coverage: boolean,
): TestProjectInlineConfiguration {
  const runtime = (suite.executesOnRuntime && run.runtime) || "node";
  // Vite must transform the sources for coverage, for the mocks in setup files, and on the shared server.
  const transformsSources = coverage || suite.test.setupFiles !== undefined || runtime !== "deno";
  return {
    // Node and Bun get the built package from npm. Deno projects can link the sources. Projects without Vite options of
    // their own share one server, which transforms each module only once.
    ...(runtime === "deno" && { resolve: { alias: packageAlias(true) } }),
    test: {
      name,
      pool: runtime === "node" ? "forks" : runtimePool(runtime),
      provide: { run },
      globalSetup: suite.buildsOnDemand ? [] : ["test/support/runner/build.ts"],
      // The runtime itself loads the package, as it does for users. That is also faster than Vite's module runner.
      server: { deps: { external: (transformsSources ? ["dist"] : ["dist", "src", "gen"]).map(modulesIn) } },
      sequence: { groupOrder: Object.keys(workersByStage).indexOf(stage) + 1 },
      maxWorkers: workersByStage[stage],
      // Generous, for slow and busy machines: no passing test waits for them.
      testTimeout: 180_000,
      hookTimeout: 300_000,
      expect: { poll: { timeout: 20_000 } },
      tags,
      ...suite.test,
      ...(run.part && partOptions(suite)),
      ...(include && { include, exclude: [] }),
      ...(exclude && { exclude: [...(suite.test.exclude ?? []), ...exclude] }),
      // A variable, so that child processes inherit it.
      env: { ...suite.test.env, ...(run.transport && { DANUBE_TEST_TRANSPORT: run.transport }) },
    },
  };
}

function modulesIn(folder: string): RegExp {
  // Vite's module IDs have forward slashes on every platform.
  const path = fileURLToPath(new URL(`../../../${folder}/`, import.meta.url)).replaceAll("\\", "/");
  return new RegExp(path.replaceAll(/\W/g, "\\$&"));
}

/** Both parts load every file, and starting a worker would take longer than most files' tests. */
function partOptions({ test: { isolate = true, setupFiles = [] } }: Suite): { isolate: false; setupFiles: string[] } {
  const isolation = isolate ? ["test/support/runner/fresh-modules.ts"] : [];
  return { isolate: false, setupFiles: [...isolation, ...setupFiles, "test/support/runner/select-part.ts"] };
}

function packageAlias(toSources: boolean): { find: RegExp; replacement: string }[] {
  const entry = (name: string) =>
    fileURLToPath(
      new URL(toSources ? `../../../src/entries/${name}.ts` : `../../../dist/src/entries/${name}.js`, import.meta.url),
    );
  return [
    { find: /^@danube-messaging\/client\/(admin|avro|otel|protobuf|testing)$/, replacement: entry("$1") },
    { find: /^@danube-messaging\/client$/, replacement: entry("main") },
  ];
}
