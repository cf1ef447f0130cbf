import { fileURLToPath, pathToFileURL } from "node:url";
import { build, type Plugin } from "esbuild";

/** Inlining dynamic imports would slow down the single file and bias the comparison in our favor. */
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
