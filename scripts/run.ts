import { spawn } from "node:child_process";
import { delimiter, resolve as resolvePath } from "node:path";
import process from "node:process";
import { normalizeSpawnCommand } from "tinyexec";

export interface RunOptions {
  /** Environment variables to set. `undefined` removes a variable. */
  env?: Record<string, string | undefined>;
  timeoutMs?: number;
  /** Defaults to the current working directory. */
  cwd?: string;
}

export interface RunResult {
  /** The exit code, or 124 on timeout. */
  code: number;
  /** Combined stdout and stderr. */
  output: string;
}

/** Runs a command to completion. Executables in `node_modules/.bin` take precedence. */
export function run(
  command: string,
  args: string[],
  { env = {}, timeoutMs = 600_000, cwd = process.cwd() }: RunOptions = {},
): Promise<RunResult> {
  return new Promise((resolve) => {
    // On Windows, npm and the tools that it installs are batch files, which spawn cannot start by itself.
    const portable = normalizeSpawnCommand(command, args, { cwd, env: { ...environment(), ...env } });
    const child = spawn(portable.command, portable.args, { ...portable.options, stdio: ["ignore", "pipe", "pipe"] });
    let output = "";
    let timedOut = false;
    const timer = setTimeout(() => {
      timedOut = true;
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
      resolve({
        code: timedOut ? 124 : (code ?? 1),
        output: timedOut ? `${output}\n(timed out after ${timeoutMs} ms)` : output,
      });
    });
  });
}

/** Throws unless the command prints `text` and exits with `code` (default 0). */
export async function expectOutput(
  text: string,
  name: string,
  args: string[],
  options: RunOptions & { code?: number } = {},
): Promise<void> {
  const { code, output } = await run(name, args, options);
  if (code !== (options.code ?? 0) || !output.includes(text)) {
    throw new Error(
      `${name} ${args.join(" ")} exited with code ${code}; expected code ${options.code ?? 0} and output containing ${JSON.stringify(text)}:\n${output}`,
    );
  }
}

/** Throws if the command fails. */
export async function runOrThrow(name: string, args: string[], options?: RunOptions): Promise<void> {
  await expectOutput("", name, args, options);
}

/** The environment for commands: the project's tools come first on the PATH. */
export function environment(): Record<string, string> {
  const bin = resolvePath("node_modules/.bin");
  const otherPaths = (process.env["PATH"] ?? "").split(delimiter).filter((folder) => folder !== bin);
  // Windows spells it `Path`, which would result in two variables.
  const inherited = Object.entries(process.env).filter(([name]) => name.toUpperCase() !== "PATH");
  return {
    ...(Object.fromEntries(inherited) as Record<string, string>),
    PATH: [bin, ...otherPaths].join(delimiter),
    // Hundreds of processes load the same code.
    NODE_COMPILE_CACHE: resolvePath("node_modules/.cache/node"),
    // Each of the many installations would otherwise query the registry for advisories.
    npm_config_audit: "false",
    NO_COLOR: "1",
  };
}
