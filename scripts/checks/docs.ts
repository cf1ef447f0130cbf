import { readFileSync } from "node:fs";
import { run } from "../run.ts";
import { jsrManifest, manifest } from "./manifests.ts";

export async function documentation(): Promise<void> {
  const { output } = await run("deno", ["doc", "--lint", ...Object.values(jsrManifest().exports)]);
  // These types belong to Connect and protobuf-es, which document them.
  const theirs = /references private type '(Interceptor|Transport|DescMessage|MessageInitShape|MessageShape)'/;
  const complaints = output.split(/^(?=error)/m).filter((text) => text.startsWith("error[") && !theirs.test(text));
  if (complaints.length > 0 || !output.includes("error")) {
    throw new Error(complaints.join("") || `unexpected output from deno doc: ${output}`);
  }
}

export function dependencies(): void {
  const text = readFileSync("docs/contributing/dependencies.md", "utf8");
  const { dependencies: needed, peerDependencies: optional } = manifest();
  for (const name of Object.keys({ ...needed, ...optional })) {
    if (!text.includes(`\`${name}\``)) {
      throw new Error(`dependency ${name} is not documented in docs/contributing/dependencies.md`);
    }
  }
}
