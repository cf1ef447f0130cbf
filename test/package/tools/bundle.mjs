// Usage, in the user's project: node bundle.mjs BUNDLER FILE OUT. Bundles FILE and its dependencies with minimal
// configuration: for Node into OUT/main.mjs or OUT/main.cjs, or for browsers or Workers into OUT.
import { join, resolve } from "node:path";
import process from "node:process";

const [bundler, file, out] = process.argv.slice(2);
const root = process.cwd();

/** Provides require() to CommonJS packages in an ES module bundle. */
const banner = 'import { createRequire } from "node:module"; const require = createRequire(import.meta.url);';

async function byEsbuild(options) {
  const { build } = await import("esbuild");
  await build({ entryPoints: [file], bundle: true, logLevel: "warning", ...options });
}

async function byVite({ build }, options) {
  await build({ root, configFile: false, logLevel: "warn", ...options });
}

const forNode = {
  ssr: { noExternal: true },
  build: { ssr: file, outDir: out, emptyOutDir: true, rollupOptions: { output: { entryFileNames: "main.mjs" } } },
};
const page = { build: { outDir: out, emptyOutDir: true } };
const worker = {
  ssr: { noExternal: true, target: "webworker", resolve: { conditions: ["workerd"] } },
  build: { ssr: file, outDir: out, emptyOutDir: true, rollupOptions: { external: ["cloudflare:sockets"] } },
};

const bundlers = {
  "esbuild-cjs": () => byEsbuild({ platform: "node", format: "cjs", outfile: join(out, "main.cjs") }),
  "esbuild-esm": () =>
    byEsbuild({ platform: "node", format: "esm", outfile: join(out, "main.mjs"), banner: { js: banner } }),
  "esbuild-page": () => byEsbuild({ format: "esm", outfile: join(out, "main.js") }),
  vite7: async () => byVite(await import("vite7"), forNode),
  vite8: async () => byVite(await import("vite8"), forNode),
  "vite7-page": async () => byVite(await import("vite7"), page),
  "vite8-page": async () => byVite(await import("vite8"), page),
  "esbuild-worker": () =>
    byEsbuild({ format: "esm", conditions: ["workerd"], external: ["cloudflare:sockets"], outdir: out }),
  "vite7-worker": async () => byVite(await import("vite7"), worker),
  "vite8-worker": async () => byVite(await import("vite8"), worker),
  async rollup() {
    const { rollup } = await import("rollup");
    const { nodeResolve } = await import("@rollup/plugin-node-resolve");
    const { default: commonjs } = await import("@rollup/plugin-commonjs");
    const plugins = [nodeResolve({ exportConditions: ["node"] }), commonjs()];
    const bundle = await rollup({ input: file, plugins, onwarn: () => {} });
    await bundle.write({ dir: out, format: "esm", entryFileNames: "main.mjs" });
  },
  async webpack() {
    const { default: webpack } = await import("webpack");
    const output = { path: resolve(out), filename: "main.cjs" };
    const options = {
      mode: "production",
      context: root,
      entry: resolve(file),
      target: "node",
      output,
      optimization: { minimize: false },
    };
    const stats = await new Promise((done, fail) => {
      webpack(options, (error, result) => (error ? fail(error) : done(result)));
    });
    if (stats.hasErrors()) {
      throw new Error(stats.toString({ all: false, errors: true }));
    }
  },
};

await bundlers[bundler]();
