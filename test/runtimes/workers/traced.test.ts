import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { build } from "esbuild";
import { expect, onTestFinished, test } from "vitest";
import { runOn, runtimes } from "../../../scripts/runtimes.ts";

// Nuxt, Next.js and Vercel deploy only the files that Node would load. The server may then run on another runtime.

const { name, exports } = JSON.parse(readFileSync("package.json", "utf8"));
// Only workerd can load the edge entry points.
const specifiers = Object.keys(exports)
  .filter((path) => path !== "./package.json" && !path.startsWith("./edge"))
  .map((path) => name + path.slice(1));

test.each([
  ["server.mjs", "await import"],
  ["server.cjs", "require"],
])("a %s that was traced for Node finds every entry point on each runtime", async (file, load) => {
  const contents = specifiers.map((specifier) => `console.log(typeof ${load}("${specifier}"));`).join("\n");
  const { metafile } = await build({
    stdin: { contents, resolveDir: "." },
    bundle: true,
    write: false,
    metafile: true,
    format: "esm",
    platform: "node",
  });
  const folder = mkdtempSync(join(tmpdir(), "danube-traced-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const installed = join(folder, "node_modules", name);
  for (const path of ["package.json", ...Object.keys(metafile.inputs).filter((input) => /^(src|dist)\//.test(input))]) {
    cpSync(path, join(installed, path));
  }
  symlinkSync(resolve("node_modules"), join(installed, "node_modules"), "junction");
  writeFileSync(join(folder, "package.json"), JSON.stringify({ dependencies: { [name]: "*" } }));
  writeFileSync(join(folder, file), contents);
  for (const runtime of runtimes) {
    const { output } = await runOn(runtime, [file], { cwd: folder });
    expect(output, runtime).toBe("object\n".repeat(specifiers.length));
  }
});
