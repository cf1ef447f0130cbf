import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { environment } from "../../../scripts/run.ts";

/** Hides the developer's own Danube settings from the tests and the programs that they start. */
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
  Object.assign(process.env, environment(), { DANUBE_CONFIG_DIR: emptyConfig });
  return () => rmSync(emptyConfig, { recursive: true });
}
