import { spawn } from "node:child_process";
import { EventEmitter, once } from "node:events";
import { mkdirSync, writeFileSync } from "node:fs";
import process from "node:process";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";
import { fileURLToPath, pathToFileURL } from "node:url";
import { commandOf, type Runtime } from "../../../scripts/runtimes.ts";
import { codeWith } from "../../support/doc-blocks.ts";
import type { Commands, Request, Response } from "./application-child.ts";

export type Transport = "socket" | "node" | "fetch" | "custom";

/** Executes a command on one client of the application. Rejects if the process has ended. */
export type Client = <C extends keyof Commands>(
  command: C,
  ...args: Parameters<Commands[C]>
) => Promise<Awaited<ReturnType<Commands[C]>>>;

export interface Application {
  clientOf(url: string): Client;
  /** Rejects if the process has crashed. */
  stop(): Promise<void>;
}

const childFile = fileURLToPath(new URL("application-child.ts", import.meta.url));
const caFile = fileURLToPath(new URL("../../support/certs/ca.pem", import.meta.url));

export async function startApplication(runtime: Runtime, transport: Transport): Promise<Application> {
  const [executable, ...flags] = commandOf(runtime);
  const child = spawn(executable, [...flags, childFile, transport === "custom" ? writeRecipe(runtime) : transport], {
    // Only `fetch` needs the runtime to trust the CA. The other transports must apply `tls.ca`.
    env: { ...process.env, ...(transport === "fetch" && { NODE_EXTRA_CA_CERTS: caFile, DENO_CERT: caFile }) },
  });
  const exitError = Promise.all([once(child, "exit"), text(child.stderr)]).then(
    ([[code, signal], stderr]) => new Error(`the application exited with ${code ?? signal}: ${stderr}`),
  );
  // A broken pipe is reported by the exit of the process.
  child.stdin.on("error", () => {});
  const responses = new EventEmitter().setMaxListeners(0);
  createInterface({ input: child.stdout }).on("line", (line) => {
    const response: Response = JSON.parse(line);
    responses.emit(String(response.id), response);
  });
  let lastId = 0;

  return {
    clientOf:
      (url) =>
      async (command, ...args) => {
        const request: Request = { id: ++lastId, url, command, args };
        child.stdin.write(`${JSON.stringify(request)}\n`);
        const crash = exitError.then((error) => Promise.reject(error));
        const [{ value, error }] = await Promise.race([once(responses, String(request.id)), crash]);
        if (error !== undefined) {
          throw new Error(`${command} failed: ${error}`);
        }
        return value;
      },
    async stop() {
      child.stdin.end();
      const error = await exitError;
      if (child.exitCode !== 0) {
        throw error;
      }
    },
  };
}

/** Writes the manual's custom transport to a module inside the project, where its imports resolve. Returns its URL. */
function writeRecipe(runtime: Runtime): string {
  const file = `.test-results/custom-transport-${runtime}.ts`;
  mkdirSync(".test-results", { recursive: true });
  writeFileSync(file, `${codeWith("docs/options.md", "TransportFactory")}export { transport };\n`);
  return pathToFileURL(file).href;
}
