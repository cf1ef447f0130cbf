import { globSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { assertSame, runCommand } from "./support.ts";

/** Lints the modules in buf.gen.yaml. Each protocol version is a separate module, because their names collide. */
export async function lintProtoFiles(): Promise<void> {
  const modules = [...readFileSync("buf.gen.yaml", "utf8").matchAll(/^ +- directory: (\S+)$/gm)].map(
    ([, path]) => path,
  );
  const folders = new Set(globSync("proto/**/*.proto").map((file) => join(file, "../..")));
  assertSame("the modules of buf.gen.yaml and the folders of proto/", modules.length, folders.size);
  for (const path of modules) {
    await runCommand("buf", ["lint", path as string]);
  }
}

export async function checkGeneratedCode(): Promise<void> {
  const tempDir = mkdtempSync(join(tmpdir(), "danube-gen-"));
  try {
    await runCommand("buf", ["generate", "-o", tempDir]);
    const listFiles = (root: string) => globSync("**/*.ts", { cwd: root }).sort();
    const [generated, committed] = [listFiles(join(tempDir, "gen")), listFiles("gen")];
    assertSame("the files of gen/", generated, committed);
    for (const file of generated) {
      if (readFileSync(join(tempDir, "gen", file), "utf8") !== readFileSync(join("gen", file), "utf8")) {
        throw new Error(`gen/${file} is out of date; run npm run generate`);
      }
    }
  } finally {
    rmSync(tempDir, { recursive: true, force: true });
  }
}
