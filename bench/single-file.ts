import { fileURLToPath, pathToFileURL } from "node:url";
import { build, type Plugin } from "esbuild";

/** Inlining what is loaded on demand would make the single file slower, and the comparison too easy. */
const keepDynamicImports: Plugin = {
  name: "keep-dynamic-imports",
  setup: ({ onResolve }) =>
    onResolve({ filter: /./ }, ({ kind }) => (kind === "dynamic-import" ? { external: true } : undefined)),
};

/** Bundles the modules that importing `entry` loads into one file, and returns its URL. */
export async function bundleSingleFile(entry: string, outfile: string): Promise<string> {
  await build({
    entryPoints: [fileURLToPath(entry)],
    outfile,
    bundle: true,
    format: "esm",
    platform: "node",
    plugins: [keepDynamicImports],
    logLevel: "error",
  });
  return pathToFileURL(outfile).href;
}
