import { readFile } from "node:fs/promises";
import { buildPrograms, type Programs } from "../harness/programs.ts";
import type { Scenario } from "./scenario.ts";

interface PlantedBug {
  /** Relative to `src/`. */
  file: string;
  original: string;
  replacement: string;
  /** For a bug that few scenarios can reach. The search skips the others. */
  needs?(scenario: Scenario): boolean;
}

function hasLongJobAndReplicas({ topic, services, events }: Scenario): boolean {
  const shared = services.filter(({ type, replicas }) => type === "shared" && replicas > 1);
  const hasLongJob = shared.some(({ slowJobs, slowJobMs }) => slowJobs === 1 && slowJobMs > 20_000);
  return topic.dispatch === "reliable" && events.length === 0 && hasLongJob;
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
    original: 'entry.outcome = previousOutcome === "unknown" ? "unknown" : (error.outcome ?? previousOutcome);',
    replacement: "entry.outcome = error.outcome ?? previousOutcome;",
  },
  "at-most-once-is-resent": {
    file: "producer/pipeline/partition-sender.ts",
    original: 'resend === "never" && (mayBeAccepted || entry.outcome === "unknown")',
    replacement: 'resend === "never" && mayBeAccepted',
  },
  "expiring-message-aborts-the-recovery": {
    file: "producer/pipeline/partition-sender.ts",
    original: "recovery.start();",
    replacement: "",
  },
  "ready-ignores-the-rate": {
    file: "producer/pipeline/queue-limit.ts",
    original: "!wouldBeLate(count, bytes + reservations * latestSize)",
    replacement: "true",
  },
  "flush-waits-for-one-message": {
    file: "producer/pipeline/send-queue.ts",
    original: "maxSequence: latestSequence, resolve",
    replacement: "maxSequence: 0, resolve",
  },
  "stream-closes-without-flush": {
    file: "producer/writable.ts",
    original: "await sink.flush();",
    replacement: "",
  },
  "aborted-send-is-never-sent": {
    file: "producer/pipeline/queue-entry.ts",
    original: "sendAbortedError(signal, this.outcome)",
    replacement: "sendAbortedError(signal)",
  },
  "close-skips-lazy-producers": {
    file: "client/create-client.ts",
    original: "scope.pending.size > 0",
    replacement: "false",
  },
  "last-partition-lacks-subscriptions": {
    file: "provisioning/ensure-subscriptions.ts",
    original: "names.map(ensureAll)",
    replacement: "names.slice(0, Math.max(1, names.length - 1)).map(ensureAll)",
  },
  "owner-is-never-forgotten": {
    file: "cluster/errors/recovery.ts",
    original: "invalidateRoute?.(error);",
    replacement: "",
  },
  "retries-end-after-five": {
    file: "cluster/errors/recovery.ts",
    original: 'if (action === "retry-limited") {',
    replacement: 'if (action === "retry-limited" || action === "locate") {',
  },
  "stalls-are-sampled-rarely": {
    file: "cluster/health/stall-monitor.ts",
    original: "setInterval(sampleAll, sampleIntervalMs)",
    replacement: "setInterval(sampleAll, 10 * sampleIntervalMs)",
  },
  "leases-are-never-extended": {
    file: "consumer/partition/leases.ts",
    original: "stream.due = (stream.unacked ?? []).filter(isDue).values();",
    replacement: "",
    needs: ({ topic, services }) =>
      topic.dispatch === "reliable" && services.some(({ slowJobs, slowJobMs }) => slowJobs > 0 && slowJobMs > 30_000),
  },
  "busy-replica-keeps-its-messages": {
    file: "consumer/partition/session.ts",
    original: "this.#handBack?.tick();",
    replacement: "",
    needs: hasLongJobAndReplicas,
  },
  "paused-consumer-is-removed": {
    file: "consumer/partition/hand-back/paused-consumers.ts",
    original: "void (paused && this.verify(paused, signal));",
    replacement: "void (paused && this.#session.driver.closeConsumer(paused, signal));",
    needs: hasLongJobAndReplicas,
  },
  "aborted-job-is-acknowledged": {
    file: "consumer/dispatch/run.ts",
    original: "// The attempt was interrupted, so do not retry or dead-letter the message.",
    replacement: "delivery.source.markHandled(delivery);",
  },
  "last-nack-is-dropped": {
    file: "consumer/dispatch/failures.ts",
    original: 'if (outcome === "settled") {',
    replacement: "if (outcome) {",
  },
  "every-fifth-message-is-discarded": {
    file: "consumer/deduplication/duplicate-filter.ts",
    original: "this.#deliver(delivery);",
    replacement: "++this.count % 5 === 0 ? source.markHandled(delivery) : this.#deliver(delivery);",
  },
  "handled-ids-are-not-recorded": {
    file: "consumer/deduplication/duplicate-filter.ts",
    original: "this.#handledIds.add(delivery, id);",
    replacement: "",
  },
  "non-reliable-consumer-never-reconnects": {
    file: "consumer/partition/session.ts",
    original: "if (stream === this.#activeStream && !this.closing.isEnded) {",
    replacement: 'if (stream === this.#activeStream && !this.closing.isEnded && this.dispatch !== "non-reliable") {',
  },
  "close-takes-five-minutes": {
    file: "consumer/open-subscription.ts",
    original: "await this.#waitForHandlers(timeoutMs);",
    replacement: "await waitFor(new Promise(() => {}), this.options.deadLetter ? 300_000 : 0);",
  },
};

/** Builds the programs with one of the planted bugs. */
export function plant(name: string): Promise<Programs> {
  const bug = plantedBugs[name];
  if (!bug) {
    throw new RangeError(`unknown bug ${name}; expected one of ${Object.keys(plantedBugs).join(", ")}`);
  }
  return buildWithBug(name, bug);
}

/** Builds the programs with a one-line bug. Rejects if the line that it replaces no longer exists. */
export function buildWithBug(name: string, { file, original, replacement }: PlantedBug): Promise<Programs> {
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
