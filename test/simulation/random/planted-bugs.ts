import { readFile } from "node:fs/promises";
import { buildPrograms, type Programs } from "../harness/programs.ts";

interface PlantedBug {
  /** Relative to `src/`. */
  file: string;
  original: string;
  replacement: string;
}

/** One-line bugs that the random scenarios must find. They show that the invariants can fail. */
export const plantedBugs: Readonly<Record<string, PlantedBug>> = {
  "ordered-sends-overlap": {
    file: "producer/pipeline/partition-sender.ts",
    original: "createInFlightWindow<QueueEntry>({ order, maxInFlight,",
    replacement: 'createInFlightWindow<QueueEntry>({ order: "none", maxInFlight,',
  },
  "unknown-outcome-is-forgotten": {
    file: "producer/pipeline/partition-sender.ts",
    original: 'entry.outcome = before === "unknown" ? "unknown" : (error.outcome ?? before);',
    replacement: "entry.outcome = error.outcome ?? before;",
  },
  "at-most-once-is-resent": {
    file: "producer/pipeline/partition-sender.ts",
    original: 'resend === "never" && (doubtful || entry.outcome === "unknown")',
    replacement: 'resend === "never" && doubtful',
  },
  "owner-is-never-forgotten": {
    file: "cluster/errors/recovery.ts",
    original: "forget?.(error);",
    replacement: "",
  },
  "retries-end-after-five": {
    file: "cluster/errors/recovery.ts",
    original: 'if (action === "again") {',
    replacement: 'if (action === "again" || action === "locate") {',
  },
  "stalls-are-sampled-rarely": {
    file: "cluster/health/stall-monitor.ts",
    original: "setInterval(sampleAll, sampleMs)",
    replacement: "setInterval(sampleAll, 10 * sampleMs)",
  },
  "leases-are-never-extended": {
    file: "consumer/partition/leases.ts",
    original: "stream.due = open.filter((delivery) => at >= leaseOf(delivery).askAt).values();",
    replacement: "",
  },
  "aborted-job-is-acknowledged": {
    file: "consumer/dispatch/run.ts",
    original: "// The attempt was interrupted, so do not retry or dead-letter the message.",
    replacement: "delivery.source.handled(delivery);",
  },
  "moved-stream-is-kept": {
    file: "consumer/partition/session.ts",
    original: 'kept.end({ why: "moved", mayBeProbe: !this.options.isNameUnique });',
    replacement: "",
  },
  "handled-ids-are-not-recorded": {
    file: "consumer/deduplication/duplicate-filter.ts",
    original: "this.#handled.add(delivery, id);",
    replacement: "",
  },
};

/** Builds the programs with one planted bug. Rejects if the line that it replaces no longer exists. */
export function plant(name: string): Promise<Programs> {
  const bug = plantedBugs[name];
  if (!bug) {
    throw new RangeError(`unknown bug ${name}; expected one of ${Object.keys(plantedBugs).join(", ")}`);
  }
  const { file, original, replacement } = bug;
  let isPlanted = false;
  return buildPrograms([
    {
      name,
      setup(build) {
        build.onLoad({ filter: new RegExp(`src.${file.replaceAll("/", ".")}$`) }, async ({ path }) => {
          const parts = (await readFile(path, "utf8")).split(original);
          isPlanted = parts.length === 2;
          return { contents: parts.join(replacement), loader: "ts" };
        });
        build.onEnd(() => (isPlanted ? null : { errors: [{ text: `${file} must contain once: ${original}` }] }));
      },
    },
  ]);
}
