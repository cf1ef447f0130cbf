import { readFileSync } from "node:fs";
import { run } from "../run.ts";
import { readJsrManifest, readManifest } from "./manifests.ts";

export async function checkDocComments(): Promise<void> {
  const { output } = await run("deno", ["doc", "--lint", ...Object.values(readJsrManifest().exports)]);
  // These types belong to Connect and protobuf-es, which document them.
  const externalTypePattern =
    /references private type '(Interceptor|Transport|DescMessage|MessageInitShape|MessageShape)'/;
  const problems = output
    .split(/^(?=error)/m)
    .filter((text) => text.startsWith("error[") && !externalTypePattern.test(text));
  if (problems.length > 0 || !output.includes("error")) {
    throw new Error(problems.join("") || `unexpected output from deno doc: ${output}`);
  }
}

export function checkDependenciesDocumented(): void {
  const text = readFileSync("docs/contributing/dependencies.md", "utf8");
  const { dependencies: required, peerDependencies: optional } = readManifest();
  for (const name of Object.keys({ ...required, ...optional })) {
    if (!text.includes(`\`${name}\``)) {
      throw new Error(`dependency ${name} is not documented in docs/contributing/dependencies.md`);
    }
  }
}
