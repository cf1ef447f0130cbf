import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { stage } from "../pack.ts";
import { run } from "../run.ts";
import { readManifest } from "./manifests.ts";
import { runCommand } from "./support.ts";

/** Fails on npm's warnings too, since they mean that it had to correct the package. Needs `dist/`. */
export async function checkNpmPublish(version: string = readManifest().version): Promise<void> {
  // Even a dry run rejects a version that the registry already has, so this one has no packages.
  await using registry = createServer((_, response) => response.writeHead(404).end("{}")).listen(0, "127.0.0.1");
  await once(registry, "listening");
  const url = `http://127.0.0.1:${(registry.address() as AddressInfo).port}`;
  using staged = stage(".", { version });
  // The same tags as the publish workflow. npm requires one for a prerelease.
  const tag = version.includes("-") ? "next" : "latest";
  const args = ["publish", "--dry-run", "--tag", tag, `--@danube-messaging:registry=${url}`, "--no-update-notifier"];
  const { code, output } = await run("npm", args, { cwd: staged.path });
  // A dry run needs no login.
  const warnings = output.match(/^npm warn (?!.* logged in ).*$/gim) ?? [];
  if (code !== 0 || warnings.length > 0) {
    throw new Error(`npm publish --dry-run exited with code ${code}:\n${warnings.join("\n") || output}`);
  }
}

/** Needs `dist/`. */
export async function checkJsrPublish(): Promise<void> {
  await runCommand("deno", ["publish", "--dry-run", "--allow-dirty", "--quiet", "--config", "dist/deno/deno.json"]);
}
