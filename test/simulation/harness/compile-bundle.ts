import { hash } from "node:crypto";
import { renameSync, writeFileSync } from "node:fs";
import { SourceMap, type SourceOrigin } from "node:module";
import { join, relative, resolve } from "node:path";
import process from "node:process";
import { pathToFileURL } from "node:url";
import { compileFunction } from "node:vm";
import { type BuildOptions, build } from "esbuild";

/** Set by vitest's global setup, which also deletes the folder. */
const savedTo = process.env["SIMULATION_BUNDLES"];
const folder = savedTo ?? process.cwd();
const sourceMapsByUrl = new Map<string, string>();

/** Compiles a bundle into a function of `parameters`. In vitest, its stack traces and its coverage refer to the sources. */
export async function compileBundle(
  name: string,
  options: BuildOptions,
  parameters: string[],
): Promise<(...args: unknown[]) => unknown> {
  const output = { bundle: true, write: false, outdir: folder, sourcemap: "both", sourcesContent: false } as const;
  const { outputFiles } = await build({ ...options, ...output });
  const [sourceMap = "", code = ""] = outputFiles.map(({ text }) => text);
  const file = join(folder, `${name}-${hash("sha1", code)}.js`);
  if (savedTo !== undefined) {
    // Vitest reads a source map only from disk, possibly while another worker writes the same file.
    writeFileSync(`${file}.${process.pid}`, code);
    renameSync(`${file}.${process.pid}`, file);
  }
  const filename = pathToFileURL(file).href;
  sourceMapsByUrl.set(filename, sourceMap);
  return compileFunction(code, parameters, { filename }) as (...args: unknown[]) => unknown;
}

/** Replaces the bundles' positions in a stack trace that is reported as text. */
export function toSourceStack(stack: string): string {
  return stack.replaceAll(/(file:\S+):(\d+):(\d+)/g, (position, url, line, column) => {
    const sourceMap = sourceMapsByUrl.get(url);
    const origin = sourceMap && new SourceMap(JSON.parse(sourceMap)).findOrigin(Number(line), Number(column));
    const { fileName, lineNumber, columnNumber }: Partial<SourceOrigin> = origin || {};
    return fileName ? `${relative(".", resolve(folder, fileName))}:${lineNumber}:${columnNumber}` : position;
  });
}
