import { fileURLToPath } from "node:url";
import { type BuildOptions, build } from "esbuild";

export interface Bundle {
  code: string;
  /** The files in it. */
  files: string[];
  /** What it imports from the runtime. */
  imports: string[];
}

/** The conditions by which packages are found for a runtime. */
export type Condition = "workerd" | "edge-light" | "browser";

/** As each runtime's own tools bundle: no node:, and packages by its conditions. */
const targets: Readonly<Record<Condition, BuildOptions>> = {
  workerd: { conditions: ["workerd", "worker", "browser"], format: "esm", external: ["cloudflare:*"] },
  // A program that edge-runtime runs is a script.
  "edge-light": { conditions: ["edge-light", "worker", "browser"], format: "iife" },
  browser: { conditions: ["browser"], format: "esm" },
};

/** What esbuild is told of a runtime, and to give what it makes. */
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

const built = (entry: string) => new URL(`../dist/src/entries/${entry}.js`, import.meta.url);

/** For `instead`: resolves the package's own name to this entry point. An alias also covers the paths below it. */
export const withEntry = (entry: "edge" | "edge-full" | "web" | "web-full"): Readonly<Record<string, URL>> => ({
  "@danube-messaging/client/avro": built("avro"),
  "@danube-messaging/client/protobuf": built("protobuf"),
  "@danube-messaging/client": built(entry),
});

/** Bundles a file for a runtime. `instead`: files for specifiers. */
export async function bundle(
  file: URL,
  condition: Condition,
  instead: Readonly<Record<string, URL>> = {},
): Promise<Bundle> {
  const alias = Object.fromEntries(Object.entries(instead).map(([name, url]) => [name, fileURLToPath(url)]));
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
