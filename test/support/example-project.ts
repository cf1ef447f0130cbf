import { spawn } from "node:child_process";
import { once } from "node:events";
import { cpSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { expect, onTestFinished } from "vitest";
import { pack } from "../../scripts/pack.ts";
import { run } from "../../scripts/run.ts";
import { docsBroker } from "./doc-blocks.ts";

export async function runOrThrow(command: string, args: string[], cwd = "."): Promise<void> {
  const { code, output } = await run(command, args, { cwd, env: { NEXT_TELEMETRY_DISABLED: "1" } });
  expect(code, output).toBe(0);
}

/** Advance this date when you update a direct dependency. */
export const pinnedDate = "2027-01-09";
/** Pins the indirect dependencies of projects without a lockfile, except in `npm run latest`. */
export const pinnedInstall: readonly string[] = process.env["LATEST"]
  ? ["install"]
  : ["install", "--prefer-offline", "--before", pinnedDate];

/** Copies a standalone example to a temporary directory, installs the packed `packages`, and returns the directory. */
export async function install(example: string, packages: string[]): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), `danube-${example}-`));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true, maxRetries: 3 }));
  await installInto(folder, example, packages);
  return folder;
}

/** Like {@link install}, for a directory that several tests share. */
export async function installInto(folder: string, example: string, packages: string[]): Promise<void> {
  cpSync(`examples/${example}`, folder, { recursive: true, filter: (path) => !/node_modules|\.next/.test(path) });
  const tarballs = await Promise.all(packages.map((source) => pack(folder, source)));
  await runOrThrow("npm", [...pinnedInstall, ...tarballs], folder);
}

/** Returns the arguments with which Node runs a file as PM2 does, which catches its rejection and keeps it alive. */
export function supervised(file: string): string[] {
  return ["--eval", "setInterval(() => {}, 1_000); import(process.argv[1]).catch(() => {});", file];
}

export interface RunningProgram {
  output: string;
  prints(text: string): Promise<void>;
  /** Resolves with the exit code and the terminating signal. */
  ended: Promise<unknown[]>;
  kill(signal?: NodeJS.Signals): Promise<unknown[]>;
}

/** Returns the arguments with which Node runs code from the docs, against the broker in `DANUBE_URL`. */
export function evaluating(code: string): string[] {
  const client = `import { connect } from "@danube-messaging/client"; await using danube = connect("${docsBroker}");`;
  const program = code.includes(docsBroker) ? code : `${client}\n${code}`;
  return ["--input-type=module-typescript", "--eval", program.replaceAll(`"${docsBroker}"`, "process.env.DANUBE_URL")];
}

/** Starts a Node process that is killed when the test finishes. */
export function startProgram(args: string[], variables: Record<string, string | undefined>, cwd = "."): RunningProgram {
  const child = spawn(process.execPath, args, { cwd, env: { ...process.env, NO_COLOR: "1", ...variables } });
  const ended = once(child, "close");
  const started: RunningProgram = {
    output: "",
    ended,
    prints: (text) => expect.poll(() => started.output, { timeout: 30_000, interval: 5 }).toContain(text),
    kill(signal = "SIGKILL") {
      child.kill(signal);
      return ended;
    },
  };
  for (const stream of [child.stdout, child.stderr]) {
    stream.on("data", (chunk) => (started.output += chunk));
  }
  onTestFinished(() => void started.kill());
  return started;
}
