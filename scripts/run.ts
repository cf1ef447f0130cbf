import { spawn } from "node:child_process";

export interface RunOptions {
  env?: Record<string, string>;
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
    const child = spawn(command, args, { cwd, env: { ...environment(), ...env }, stdio: ["ignore", "pipe", "pipe"] });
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

/** The environment of the project's commands: its own packages on the path, no settings of an outer runner. */
export function environment(): Record<string, string> {
  const { PATH = "", ...rest } = process.env as Record<string, string>;
  const modules = `${process.cwd()}/node_modules`;
  // Hundreds of processes load the same code.
  return { ...rest, PATH: `${modules}/.bin:${PATH}`, NODE_COMPILE_CACHE: `${modules}/.cache/node`, NO_COLOR: "1" };
}
