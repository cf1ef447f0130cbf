import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import { fileURLToPath } from "node:url";

// Runs the built CLI. The tests start it hundreds of times, and starting from source takes twice as long.
const main = fileURLToPath(new URL("../../dist/src/cli/main.js", import.meta.url));

/** On a busy machine, a healthy broker responds late enough for this notice. It has its own unit tests. */
export const lateBrokerNotice: RegExp =
  /^danube: no broker is responding: (\S+ has not responded; )+retrying.*\n(danube: connected to \S+\n)?/gm;

export interface CommandResult {
  /** The exit code, or the signal that ended it. */
  code: number | NodeJS.Signals | null;
  stdout: string;
  stderr: string;
}

export interface RunningCommand {
  readonly child: ChildProcessWithoutNullStreams;
  readonly ended: Promise<CommandResult>;
}

/** Starts the CLI as a child process. The caller must close its standard input. */
export function start(args: readonly string[], environment: Record<string, string> = {}, cwd?: string): RunningCommand {
  return startProgram(process.execPath, [main, ...args], environment, cwd);
}

/** Runs a bash command line in which `danube-js` invokes the CLI. */
export function shell(line: string, environment: Record<string, string> = {}): Promise<CommandResult> {
  const { child, ended } = startProgram("bash", ["-c", `danube-js() { "$NODE" "$MAIN" "$@"; }\n${line}`], {
    NODE: process.execPath,
    MAIN: main,
    ...environment,
  });
  child.stdin.end();
  return ended;
}

function startProgram(
  program: string,
  args: readonly string[],
  environment: Record<string, string>,
  cwd?: string,
): RunningCommand {
  // Drop the test runner's variables. Otherwise the CLI could conclude, for example, that npx started it.
  const { NODE_OPTIONS: _, npm_lifecycle_event: __, ...inherited } = process.env;
  const child = spawn(program, args, { cwd, env: { ...inherited, ...environment } });
  const output = { stdout: "", stderr: "" };
  child.stdout.setEncoding("utf8").on("data", (text: string) => (output.stdout += text));
  child.stderr.setEncoding("utf8").on("data", (text: string) => (output.stderr += text));
  // The CLI may exit before it has read all input.
  child.stdin.on("error", () => {});
  const ended = new Promise<CommandResult>((resolve, reject) => {
    child.once("error", reject);
    child.once("close", (code, signal) =>
      resolve({ code: code ?? signal, stdout: output.stdout, stderr: output.stderr.replace(lateBrokerNotice, "") }),
    );
  });
  return { child, ended };
}

/** Runs the CLI until it exits. */
export function run(
  args: readonly string[],
  input: string | Uint8Array = "",
  environment: Record<string, string> = {},
  cwd?: string,
): Promise<CommandResult> {
  const { child, ended } = start(args, environment, cwd);
  child.stdin.end(input);
  return ended;
}
