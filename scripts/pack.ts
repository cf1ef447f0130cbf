import { cpSync, globSync, mkdtempDisposableSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { runOrThrow } from "./run.ts";

/**
 * Copies the publishable files of a built package to a temporary folder. The copy has no scripts: npm may run
 * `prepare` even with `--ignore-scripts`, which would rebuild `dist/` under the running tests.
 */
export function stage(source = ".", overrides: object = {}): { path: string } & Disposable {
  const staged = mkdtempDisposableSync(join(tmpdir(), "danube-staged-"));
  const { scripts: _, ...manifest } = JSON.parse(readFileSync(join(source, "package.json"), "utf8"));
  for (const file of globSync([...manifest.files, "README.md", "LICENSE"], { cwd: source })) {
    cpSync(join(source, file), join(staged.path, file), { recursive: true });
  }
  writeFileSync(join(staged.path, "package.json"), JSON.stringify({ ...manifest, ...overrides }, undefined, 2));
  return staged;
}

/** Packs a built package into `destination`, and returns the path of the tarball. */
export async function pack(destination: string, source = "."): Promise<string> {
  using staged = stage(source);
  await runOrThrow("npm", ["pack"], { cwd: staged.path });
  const [tarball = ""] = globSync("*.tgz", { cwd: staged.path });
  cpSync(join(staged.path, tarball), join(destination, tarball));
  return join(destination, tarball);
}
