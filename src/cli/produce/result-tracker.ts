import { isDanubeError } from "../../errors.ts";
import { now } from "../../lib/time.ts";
import { describeError } from "../describe-error.ts";
import { printError } from "../output.ts";
import { formatCount, formatSummary, type Progress } from "../progress.ts";
import type { Source } from "./source.ts";

/** Tracks the result of each line of a source and reports it to the user. */
export interface ResultTracker {
  /** The number of the last line that was read. */
  lastReadLine: number;
  recordAck(line: number, bytes: number): void;
  recordFailure(line: number, error: unknown): void;
  /** Records a failure of the source itself, as opposed to one of its lines. */
  recordSourceError(error: unknown): void;
  /** Prints the summary. */
  printSummary(topic: string, interrupted: boolean): void;
  /** After a failure, says how to continue without publishing lines twice. If `quiet`, only if any were published. */
  printResumeHint(interrupted: boolean, quiet: boolean): void;
  readonly isFailure: boolean;
}

interface Failure {
  readonly line: number;
  readonly wasAttempted: boolean;
}

/** Creates the result tracker for a source. `failFast` is true if publishing stops at the first failed line. */
export function createResultTracker(source: Source, progress: Progress, failFast: boolean): ResultTracker {
  const { unit, name, fromLine = 1 } = source;
  const startedAt = now();
  const counts = { acknowledged: 0, bytes: 0, failed: 0, newest: fromLine - 1 };
  const failures: Failure[] = [];
  let hasSourceError = false;

  function formatResumeHint(): string {
    const attempted = failures.filter(({ wasAttempted }) => wasAttempted).map(({ line }) => line);
    const last = Math.max(counts.newest, ...attempted);
    const unacked = failures.map(({ line }) => line).filter((line) => line <= last);
    const next = last + 1;
    const resume = `stopped before ${unit} ${next}; resume with --from-line ${next}`;
    if (unacked.length === 0) {
      return resume;
    }
    return unacked.length === 1 && unacked[0] === last
      ? `${unit} ${last} failed and no later ${unit}s were attempted; use --from-line ${last} to retry it, or --from-line ${next} to skip it`
      : `no acknowledgement for ${unit}${unacked.length === 1 ? "" : "s"} ${formatRanges(unacked)}; ${resume}`;
  }

  const tracker: ResultTracker = {
    lastReadLine: 0,
    recordAck(line, bytes) {
      counts.acknowledged++;
      counts.bytes += bytes;
      counts.newest = Math.max(counts.newest, line);
      progress.update(counts.acknowledged, counts.bytes, source.progressAt(counts.acknowledged + counts.failed));
    },
    recordFailure(line, error) {
      // The first failure cancels the remaining lines, so their errors are not printed.
      const isFirst = failures.length === 0;
      if (isFirst) {
        progress.clear();
        printError(`danube: ${unit} ${line}: ${describeError(error)}`);
      }
      if (failFast) {
        const isUnsent = isDanubeError(error) && error.outcome === "not-sent";
        failures.push({ line, wasAttempted: !isUnsent || isFirst });
      }
      counts.failed++;
    },
    recordSourceError(error) {
      hasSourceError = true;
      progress.clear();
      printError(`danube: ${describeError(error)}`);
    },
    printSummary(topic, interrupted) {
      const { skipped, sent } = source.blankLines;
      const parts = [
        formatSummary(counts.acknowledged, counts.bytes, now() - startedAt),
        counts.failed > 0 && `${formatCount(counts.failed, unit)} failed or canceled`,
        skipped > 0 && `${formatCount(skipped, "blank line")} skipped`,
        sent > 0 && `${formatCount(sent, "blank line")} sent (omit with --blank-lines skip)`,
        interrupted && `interrupted after ${formatCount(tracker.lastReadLine, unit)}`,
      ];
      printError(`${name} to ${topic}: ${parts.filter(Boolean).join("; ")}`);
    },
    printResumeHint(interrupted, quiet) {
      if (!source.isResumable || (quiet && counts.acknowledged === 0)) {
        return;
      }
      if (interrupted || hasSourceError || failures.length > 0) {
        printError(`danube: ${formatResumeHint()}`);
      } else if (counts.failed > 0 && counts.acknowledged > 0) {
        printError(`danube: the other ${unit}s of ${name} were published, and a rerun would repeat them`);
      }
    },
    get isFailure() {
      return hasSourceError || counts.failed > 0;
    },
  };
  return tracker;
}

/** Formats numbers as ranges, such as `3, 5 to 9`. */
function formatRanges(numbers: readonly number[]): string {
  const ranges: { from: number; to: number }[] = [];
  for (const number of numbers.toSorted((a, b) => a - b)) {
    const last = ranges.at(-1);
    if (last?.to === number - 1) {
      last.to = number;
    } else {
      ranges.push({ from: number, to: number });
    }
  }
  return ranges.map(({ from, to }) => (from === to ? `${from}` : `${from} to ${to}`)).join(", ");
}
