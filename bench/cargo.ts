import { existsSync } from "node:fs";
import { join, resolve } from "node:path";
import process from "node:process";
import { run } from "../scripts/run.ts";

/** The path of an executable, or the reason why it is unavailable. */
export type BuildResult = { path: string } | { missing: string };

/** Ignored by both git and the linter. */
const targetDir = resolve("node_modules/.cache/danube-bench");

/**
 * Builds an executable from bench/rust, unless DANUBE_BENCH_PROGRAMS names a folder that has it. The first build takes
 * minutes; later builds are cached.
 */
export async function cargoBuild(program: string, features: readonly string[] = []): Promise<BuildResult> {
  const prebuiltDir = process.env["DANUBE_BENCH_PROGRAMS"];
  if (prebuiltDir) {
    const path = resolve(prebuiltDir, program);
    return existsSync(path) ? { path } : { missing: `${path} does not exist` };
  }
  const { code: versionExitCode } = await run("cargo", ["--version"]);
  if (versionExitCode !== 0) {
    return { missing: "cargo is not installed" };
  }
  const path = join(targetDir, "release", program);
  if (!existsSync(path)) {
    console.error(`building ${program} in bench/rust; the first build takes several minutes`);
  }
  const buildArgs = [
    "--release",
    "--locked",
    "--bin",
    program,
    ...features.flatMap((feature) => ["--features", feature]),
  ];
  const pathArgs = ["--manifest-path", "bench/rust/Cargo.toml", "--target-dir", targetDir];
  const { code, output } = await run("cargo", ["build", ...buildArgs, ...pathArgs], { timeoutMs: 3_600_000 });
  const outputTail = output.trimEnd().split("\n").slice(-12).join("\n");
  return code === 0 ? { path } : { missing: `the build failed:\n${outputTail}` };
}

/** Runs a program of the Rust client, and returns the JSON that it prints. */
export async function runAndParse<F>(path: string, args: string[]): Promise<F> {
  const { code, output } = await run(path, args);
  if (code !== 0) {
    throw new Error(`the Rust client exited with code ${code}:\n${output}`);
  }
  return JSON.parse(output) as F;
}
