import { spawn } from "node:child_process";
import { once } from "node:events";
import process from "node:process";
import { executableOf } from "../../scripts/runtimes.ts";
import { otherCheckoutName } from "../checkout.ts";
import { formatRunInfo, getRunInfo, runRounds } from "../rounds.ts";
import { withBroker } from "../servers.ts";
import { formatInteger, mean, median } from "../table.ts";
import type { Cost, Request, RowSpec } from "./row-process.ts";
import { type Workload, workloads } from "./workloads.ts";

interface Settings {
  rounds: number;
  json: boolean;
  rows: RegExp;
  against: string | undefined;
}

/** Each pair has the figure for the usual size, and for ten times that. */
interface Result extends Record<keyof Cost | "memoryKiB", number[]> {
  name: string;
  size: string;
}

/** The process of a row: `row-process.ts`. */
interface RemoteRow extends Disposable {
  request<T>(request: Request): Promise<T>;
}

const factors = [1, 10];
const titles = ["elapsed ms", "client CPU ms", "broker CPU ms", "memory KiB"];

/** Measures how the time and memory of consumers, deployments and replays grow with their work; see main.ts. */
export async function benchGrowth(settings: Settings): Promise<void> {
  await withBroker(async ({ brokers, description }) => {
    const { seconds: _, ...runInfo } = { ...getRunInfo({ ...settings, seconds: 0 }), server: description };
    const heading = formatLine("", "usual size", titles);
    console.log(settings.json ? JSON.stringify(runInfo) : `${formatRunInfo(runInfo)}\n\n${heading}`);
    for (const workload of workloads.filter(({ name }) => settings.rows.test(name))) {
      for (const result of await measureWorkload(workload, brokers, settings)) {
        console.log(settings.json ? JSON.stringify(result) : formatResult(result));
      }
    }
  });
}

/** Returns a result for each checkout. */
async function measureWorkload(workload: Workload, brokers: string[], settings: Settings): Promise<Result[]> {
  const { name, size, unit } = workload;
  const roots = settings.against ? [process.cwd(), settings.against] : [process.cwd()];
  using processes = new DisposableStack();
  const runs = roots.flatMap((root) => {
    const { request } = processes.use(startRow({ root, name, brokers }));
    return factors.map((factor) => ({
      run: () => request<Cost>({ size: factor * size, measure: "time" }),
      measureMemory: () => request<number>({ size: factor * size, measure: "memory" }),
    }));
  });
  const rounds = await runRounds(runs, settings.rounds, 0);
  const bytes: number[] = [];
  for (const [i, { measureMemory }] of runs.entries()) {
    // A process's first figure is unreliable, because its collections still free what the timed runs have left.
    if (i % factors.length === 0) {
      await measureMemory();
    }
    bytes.push(await measureMemory());
  }
  return roots.map((_, side) => {
    const indexes = factors.map((_, i) => side * factors.length + i);
    const summarize = (key: keyof Cost, combine: typeof median) =>
      indexes.map((i) => combine(rounds.map((round) => (round[i] as Cost)[key])));
    return {
      name: side === 0 ? name : otherCheckoutName(name),
      size: `${formatInteger(size)} ${unit}`,
      elapsedMs: summarize("elapsedMs", median),
      cpuMs: summarize("cpuMs", mean),
      brokerCpuMs: summarize("brokerCpuMs", mean),
      memoryKiB: indexes.map((i) => (bytes[i] as number) / 1_024),
    };
  });
}

function startRow(spec: RowSpec): RemoteRow {
  // V8 would otherwise discard the code of unused functions during a run, which hides the memory that the run needs.
  const args = ["--no-flush-bytecode", "bench/growth/row-process.ts", JSON.stringify(spec)];
  const child = spawn(executableOf("node"), args, { stdio: ["ignore", "inherit", "inherit", "ipc"] });
  const exit = new AbortController();
  child.on("exit", () => exit.abort(new Error(`the process of the row "${spec.name}" has exited`)));
  return {
    async request(request) {
      child.send(request);
      return (await once(child, "message", { signal: exit.signal }))[0];
    },
    [Symbol.dispose]: () => void child.kill(),
  };
}

function formatResult({ name, size, elapsedMs, cpuMs, brokerCpuMs, memoryKiB }: Result): string {
  const formatPair = ([usual = 0, large = 0]: number[]) =>
    usual > 0 ? `${formatInteger(usual)} → ${formatInteger(large)} (${(large / usual).toFixed(1)})` : "";
  return formatLine(name, size, [elapsedMs, cpuMs, brokerCpuMs, memoryKiB].map(formatPair));
}

function formatLine(name: string, size: string, columns: readonly string[]): string {
  return name.padEnd(33) + size.padStart(16) + columns.map((column) => column.padStart(24)).join("");
}
