import { existsSync } from "node:fs";
import { join, resolve } from "node:path";
import { run } from "../scripts/run.ts";

/** The path of an executable, or the reason why it is unavailable. */
export type Program = { path: string } | { missing: string };

/** Ignored by both git and the linter. */
const folder = resolve("node_modules/.cache/danube-bench");

/** Builds an executable from bench/rust. The first build takes minutes; later builds are cached. */
export async function cargo(program: string, features: readonly string[] = []): Promise<Program> {
  const { code: absent } = await run("cargo", ["--version"]);
  if (absent !== 0) {
    return { missing: "cargo is not installed" };
  }
  const path = join(folder, "release", program);
  if (!existsSync(path)) {
    console.error(`building ${program} in bench/rust; the first build takes several minutes`);
  }
  const what = ["--release", "--locked", "--bin", program, ...features.flatMap((feature) => ["--features", feature])];
  const where = ["--manifest-path", "bench/rust/Cargo.toml", "--target-dir", folder];
  const { code, output } = await run("cargo", ["build", ...what, ...where], { timeoutMs: 3_600_000 });
  const end = output.trimEnd().split("\n").slice(-12).join("\n");
  return code === 0 ? { path } : { missing: `the build failed:\n${end}` };
}
