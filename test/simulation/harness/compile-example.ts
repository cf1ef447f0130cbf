import type { Plugin } from "esbuild";
import { compileBundle } from "./compile-bundle.ts";

const globalNames = ["console", "Date", "crypto"] as const;
type ExampleGlobals = Partial<Record<(typeof globalNames)[number], unknown>>;

/** Runs a program with the given modules and globals. */
export type CompiledExample = (imports: Record<string, unknown>, globals: ExampleGlobals) => void;

/** Bundles an example, unmodified, except for the imports that match `injected`. */
export async function compileExample(file: string, injected: RegExp): Promise<CompiledExample> {
  const injectImports: Plugin = {
    name: "inject-imports",
    setup({ onResolve, onLoad }) {
      onResolve({ filter: injected }, ({ path }) => ({ path, namespace: "injected" }));
      onLoad({ filter: /./, namespace: "injected" }, ({ path }) => ({
        contents: `module.exports = imports["${path}"]`,
      }));
    },
  };
  // The function allows top-level `await`.
  const wrapper = { banner: { js: "return (async () => {" }, footer: { js: "})();" } };
  const options = { entryPoints: [file], format: "esm" as const, plugins: [injectImports], ...wrapper };
  const evaluate = await compileBundle("example", options, ["imports", ...globalNames]);
  return (imports, globals) => void evaluate(imports, ...globalNames.map((name) => globals[name] ?? globalThis[name]));
}
