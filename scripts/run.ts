import { spawn } from "node:child_process";
import { delimiter, resolve as resolvePath } from "node:path";
import process from "node:process";
import { normalizeSpawnCommand } from "tinyexec";

export interface RunOptions {
  /** Variables to add, or with `undefined` to remove. */
  env?: Record<string, string | undefined>;
  timeoutMs?: number;
  /** Default: the project's. */
  cwd?: string;
}

export interface Finished {
  /** The exit code; 124 when the time was over. */
  code: number;
  /** What it printed, both streams. */
  output: string;
}

/** Runs a command of the project (its npm packages' come first) to its end. */
export function run(
  command: string,
  args: string[],
  { env = {}, timeoutMs = 600_000, cwd = process.cwd() }: RunOptions = {},
): Promise<Finished> {
  return new Promise((resolve) => {
    // On Windows, npm and the tools that it installs are batch files, which spawn cannot start by itself.
    const portable = normalizeSpawnCommand(command, args, { cwd, env: { ...environment(), ...env } });
    const child = spawn(portable.command, portable.args, { ...portable.options, stdio: ["ignore", "pipe", "pipe"] });
    let output = "";
    let late = false;
    const timer = setTimeout(() => {
      late = true;
      child.kill("SIGKILL");
    }, timeoutMs);
    const collect = (chunk: Buffer) => {
      output += chunk.toString();
    };
    child.stdout.on("data", collect);
    child.stderr.on("data", collect);
    child.on("error", (error) => {
      clearTimeout(timer);
      resolve({ code: 127, output: `${output}${error.message}` });
    });
    child.on("close", (code) => {
      clearTimeout(timer);
      resolve({ code: late ? 124 : (code ?? 1), output: late ? `${output}\n(ended after ${timeoutMs} ms)` : output });
    });
  });
}

/** Throws where a command does not print `text`, or ends with another `code` than 0. */
export async function printing(
  text: string,
  name: string,
  args: string[],
  options: RunOptions & { code?: number } = {},
): Promise<void> {
  const { code, output } = await run(name, args, options);
  if (code !== (options.code ?? 0) || !output.includes(text)) {
    throw new Error(
      `${name} ${args.join(" ")} ended with ${code}, and was to print ${JSON.stringify(text)}:\n${output}`,
    );
  }
}

/** Throws where a command fails. */
export async function must(name: string, args: string[], options?: RunOptions): Promise<void> {
  await printing("", name, args, options);
}

/** The environment for commands: the project's tools come first on the PATH. */
export function environment(): Record<string, string> {
  const bin = resolvePath("node_modules/.bin");
  const others = (process.env["PATH"] ?? "").split(delimiter).filter((folder) => folder !== bin);
  // Windows calls it `Path`, and would be left with two.
  const inherited = Object.entries(process.env).filter(([name]) => name.toUpperCase() !== "PATH");
  return {
    ...(Object.fromEntries(inherited) as Record<string, string>),
    PATH: [bin, ...others].join(delimiter),
    // Hundreds of processes load the same code.
    NODE_COMPILE_CACHE: resolvePath("node_modules/.cache/node"),
    NO_COLOR: "1",
  };
}
