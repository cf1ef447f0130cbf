import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { environment } from "./run.ts";
import { executableOf } from "./runtimes.ts";

export interface BrokerProcessOptions {
  /** Default 1. */
  brokers?: number | undefined;
  /** The proxy that the brokers advertise to clients. */
  connectUrl?: string | undefined;
  /** Whether to emulate the known bugs of real brokers. */
  isFaulty?: boolean | undefined;
}

export interface BrokerProcess extends AsyncDisposable {
  readonly urls: string[];
  readonly adminUrl: string;
}

/** Starts the embedded broker in a separate Node process, with the built CLI. */
export async function startBrokerProcess(options: BrokerProcessOptions = {}): Promise<BrokerProcess> {
  const { brokers = 1, connectUrl, isFaulty = false } = options;
  const args = ["broker", "--port", "0", "--brokers", String(brokers), "--json"];
  if (connectUrl !== undefined) {
    args.push("--connect-url", connectUrl);
  }
  if (isFaulty) {
    args.push("--faults", "0.23");
  }
  const child = spawn(executableOf("node"), ["dist/src/cli/main.js", ...args], {
    env: environment(),
    stdio: ["ignore", "pipe", "inherit"],
  });
  const exited = once(child, "exit");
  for await (const line of createInterface(child.stdout)) {
    return {
      ...(JSON.parse(line) as Pick<BrokerProcess, "urls" | "adminUrl">),
      async [Symbol.asyncDispose]() {
        child.kill();
        await exited;
      },
    };
  }
  throw new Error(`the embedded broker exited with code ${(await exited)[0]} before it started listening`);
}
