import { globSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { command, same } from "./support.ts";

/** Lints the modules in buf.gen.yaml. Each protocol version is a separate module, because their names collide. */
export async function protoFiles(): Promise<void> {
  const modules = [...readFileSync("buf.gen.yaml", "utf8").matchAll(/^ +- directory: (\S+)$/gm)].map(
    ([, path]) => path,
  );
  const folders = new Set(globSync("proto/**/*.proto").map((file) => join(file, "../..")));
  same("the modules of buf.gen.yaml and the folders of proto/", modules.length, folders.size);
  for (const path of modules) {
    await command("buf", ["lint", path as string]);
  }
}

export async function generated(): Promise<void> {
  const fresh = mkdtempSync(join(tmpdir(), "danube-gen-"));
  try {
    await command("buf", ["generate", "-o", fresh]);
    const files = (root: string) => globSync("**/*.ts", { cwd: root }).sort();
    const [made, committed] = [files(join(fresh, "gen")), files("gen")];
    same("the files of gen/", made, committed);
    for (const file of made) {
      if (readFileSync(join(fresh, "gen", file), "utf8") !== readFileSync(join("gen", file), "utf8")) {
        throw new Error(`gen/${file} is out of date; run npm run generate`);
      }
    }
  } finally {
    rmSync(fresh, { recursive: true, force: true });
  }
}
