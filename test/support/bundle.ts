import { fileURLToPath } from "node:url";
import { type BuildOptions, build } from "esbuild";

export interface Bundle {
  code: string;
  /** The input files that the bundle contains. */
  files: string[];
  /** The external modules that the bundle imports. */
  imports: string[];
}

/** The `exports` condition of a runtime. */
export type Condition = "workerd" | "edge-light" | "browser";

/** Mirrors each runtime's own bundler: no `node:` modules, and packages resolved with its conditions. */
const targets: Readonly<Record<Condition, BuildOptions>> = {
  workerd: { conditions: ["workerd", "worker", "browser"], format: "esm", external: ["cloudflare:*"] },
  // edge-runtime executes scripts, not modules.
  "edge-light": { conditions: ["edge-light", "worker", "browser"], format: "iife" },
  browser: { conditions: ["browser"], format: "esm" },
};

/** Returns the esbuild options for an in-memory build for a runtime. */
export const optionsFor = (condition: Condition): BuildOptions & { metafile: true; write: false } => ({
  bundle: true,
  platform: "neutral",
  target: "es2024",
  mainFields: ["module", "main"],
  ...targets[condition],
  metafile: true,
  write: false,
  logLevel: "silent",
});

const built = (entry: string) => new URL(`../../dist/src/entries/${entry}.js`, import.meta.url);

/** For `replacements`: resolves the package's own name to this entry point. An alias also covers the paths below it. */
export const withEntry = (entry: "edge" | "edge-full" | "web" | "web-full"): Readonly<Record<string, URL>> => ({
  "@danube-messaging/client/avro": built("avro"),
  "@danube-messaging/client/protobuf": built("protobuf"),
  "@danube-messaging/client": built(entry),
});

/** Bundles a file for a runtime. `replacements` maps import specifiers to replacement files. */
export async function bundle(
  file: URL,
  condition: Condition,
  replacements: Readonly<Record<string, URL>> = {},
): Promise<Bundle> {
  const alias = Object.fromEntries(Object.entries(replacements).map(([name, url]) => [name, fileURLToPath(url)]));
  const { outputFiles, metafile } = await build({
    ...optionsFor(condition),
    entryPoints: [fileURLToPath(file)],
    alias,
  });
  const [output] = Object.values(metafile.outputs);
  return {
    code: outputFiles[0]?.text ?? "",
    files: Object.keys(output?.inputs ?? {}),
    imports: output?.imports.map(({ path }) => path) ?? [],
  };
}
