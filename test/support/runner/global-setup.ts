import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import process from "node:process";
import { environment } from "../../../scripts/run.ts";

/** Hides the developer's own Danube settings from the tests and the programs that they start, and creates their folders. */
export default function setup(): () => void {
  for (const name of Object.keys(process.env)) {
    if (name.startsWith("DANUBE_") && !name.startsWith("DANUBE_TEST_")) {
      delete process.env[name];
    }
  }
  // Beside NO_COLOR, it would make every child process print a warning.
  delete process.env["FORCE_COLOR"];
  // `fetch` would send calls to local brokers through the proxy.
  delete process.env["NODE_USE_ENV_PROXY"];
  // The CLI reads contexts, with their endpoints and tokens, from this folder.
  const emptyConfig = mkdtempSync(join(tmpdir(), "danube-config-"));
  // Coverage counts only files inside the project.
  mkdirSync(".test-results", { recursive: true });
  const bundles = mkdtempSync(resolve(".test-results/bundles-"));
  Object.assign(process.env, environment(), { DANUBE_CONFIG_DIR: emptyConfig, SIMULATION_BUNDLES: bundles });
  return () => {
    rmSync(emptyConfig, { recursive: true });
    rmSync(bundles, { recursive: true, force: true });
  };
}
