import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { freePort, startProgram } from "../../support/external-programs.ts";
import { pem } from "../../support/pem.ts";
import type { Host } from "./hosts.ts";

// Uses the workerd that miniflare pins, so that both hosts have the same version.
const workerd = createRequire(createRequire(import.meta.url).resolve("miniflare")).resolve("workerd/bin/workerd");

/** A standalone workerd configuration that trusts the test CA and allows connections to private addresses. */
const configuration = (port: number) => `
using Workerd = import "/workerd/workerd.capnp";

const config :Workerd.Config = (
  services = [
    (name = "main", worker = .worker),
    (name = "internet", network = (
      allow = ["public", "private"],
      tlsOptions = (trustBrowserCas = true, trustedCertificates = [embed "ca.pem"]),
    )),
  ],
  sockets = [(name = "http", address = "127.0.0.1:${port}", http = (), service = "main")],
);

const worker :Workerd.Worker = (
  modules = [(name = "worker", esModule = embed "worker.js")],
  compatibilityDate = "2026-07-01",
);
`;

/** Runs a Worker in workerd directly, without miniflare. */
export async function serveWorkerd(code: string): Promise<Host & { readonly pid: number }> {
  const folder = mkdtempSync(join(tmpdir(), "danube-workerd-"));
  const port = await freePort();
  const files = { "config.capnp": configuration(port), "worker.js": code, "ca.pem": pem("ca.pem") };
  for (const [name, text] of Object.entries(files)) {
    writeFileSync(join(folder, name), text);
  }
  const program = await startProgram(workerd, ["serve", join(folder, "config.capnp")], port);
  const call = async (init: RequestInit) => {
    const response = await fetch(`http://127.0.0.1:${port}/`, init);
    const text = await response.text();
    if (!response.ok) {
      throw new Error(`the Worker responded with ${response.status}: ${text}`);
    }
    return JSON.parse(text);
  };
  return {
    pid: program.pid,
    request: (order) => call({ method: "POST", body: JSON.stringify(order) }),
    problems: () => call({ method: "GET" }),
    async close() {
      await program.end();
      rmSync(folder, { recursive: true, force: true });
    },
  };
}
