import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { measureBatches } from "../features/measure.ts";
import { loadLibrary } from "../features/programs.ts";
import { formatRunInfo, getRunInfo, runRounds } from "../rounds.ts";
import type { Measurement } from "../row.ts";
import { withBroker } from "../servers.ts";
import { formatInteger, meanCpuMicros, ratiosOf } from "../table.ts";
import { type Path, paths, type Side } from "./workloads.ts";

interface Settings {
  rounds: number;
  json: boolean;
  rows: RegExp;
  against: string | undefined;
}

/** Each pair has the figure for the usual size, and for ten times that. */
interface Result {
  name: string;
  size: string;
  cpuMicros: number[];
  /** The CPU time at ten times the size, divided by that at the usual size. */
  growth: number;
  /** The CPU time divided by that of the other checkout. Empty if that checkout does not have the path. */
  ofOther: number[];
}

const factors = [1, 10];
const warmUpRounds = 2;

/** Measures how the CPU time of schemas, CSV imports and replays grows with their input; see main.ts. */
export async function benchPaths(settings: Settings): Promise<void> {
  await withBroker(async ({ brokers, description }) => {
    const { seconds: _, ...runInfo } = { ...getRunInfo({ ...settings, seconds: 0 }), server: description };
    const heading = formatLine("", "usual size", "CPU µs", "at 10×", "growth", "of other", "at 10×");
    console.log(settings.json ? JSON.stringify(runInfo) : `${formatRunInfo(runInfo)}\n\n${heading}`);
    const folder = await mkdtemp(join(tmpdir(), "danube-bench-"));
    const sides: Side[] = [];
    try {
      for (const root of settings.against ? [process.cwd(), settings.against] : [process.cwd()]) {
        const library = await loadLibrary(root);
        sides.push({ root, library, danube: library.connect({ brokers, onEvent() {} }), brokers, folder });
      }
      for (const path of paths.filter(({ name }) => settings.rows.test(name))) {
        const result = await measurePath(path, sides, settings.rounds);
        console.log(settings.json ? JSON.stringify(result) : formatResult(result));
      }
    } finally {
      await Promise.all([...sides.map(({ danube }) => danube.close()), rm(folder, { recursive: true })]);
    }
  });
}

async function measurePath(path: Path, sides: readonly Side[], rounds: number): Promise<Result> {
  const { name, size, unit, repeats, isIn = () => true } = path;
  const rows = [];
  for (const side of sides.filter(isIn)) {
    for (const factor of factors) {
      const workload = await path.create(side, factor * size);
      rows.push({ run: () => measureBatches(workload, repeats) });
    }
  }
  const results = (await runRounds(rows, warmUpRounds + rounds, 0)).slice(warmUpRounds);
  const samples = rows.map((_, i) => results.map((round) => round[i] as Measurement));
  const [own, other] = [samples.slice(0, factors.length), samples.slice(factors.length)];
  return {
    name,
    size: `${size} ${unit}`,
    cpuMicros: own.map(meanCpuMicros),
    growth: ratiosOf(own[1] ?? [], own[0] ?? []).cpuMicros,
    ofOther: other.map((row, i) => ratiosOf(own[i] ?? [], row).cpuMicros),
  };
}

function formatResult({ name, size, cpuMicros, growth, ofOther }: Result): string {
  const ratios = [growth, ...ofOther].map((ratio) => ratio.toFixed(2));
  return formatLine(name, size, ...cpuMicros.map(formatInteger), ...ratios);
}

function formatLine(name: string, ...columns: string[]): string {
  return name.padEnd(32) + columns.map((column) => column.padStart(12)).join("");
}
