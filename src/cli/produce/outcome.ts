import { isDanubeError } from "../../errors.ts";
import { now } from "../../lib/time.ts";
import { describeError } from "../describe-error.ts";
import { printError } from "../output.ts";
import { count, type Progress, summary } from "../progress.ts";
import type { Source } from "./source.ts";

/** Tracks the result of each line of a source and reports it to the user. */
export interface Outcome {
  /** The number of the last line that was read. */
  read: number;
  acknowledged(line: number, bytes: number): void;
  failed(line: number, error: unknown): void;
  /** Records a failure of the source itself, as opposed to one of its lines. */
  broken(error: unknown): void;
  /** Prints the summary. */
  tell(topic: string, interrupted: boolean): void;
  readonly isFailure: boolean;
}

interface Failure {
  readonly line: number;
  readonly wasTried: boolean;
}

/** Creates the result tracker for a source. `stopsAtFirst` is true if publishing stops at the first failed line. */
export function createOutcome(source: Source, progress: Progress, stopsAtFirst: boolean): Outcome {
  const { unit, name } = source;
  const startedAt = now();
  const counts = { acknowledged: 0, bytes: 0, failed: 0, newest: 0 };
  const failures: Failure[] = [];
  let isBroken = false;

  function whereToGoOn(): string {
    const tried = failures.filter(({ wasTried }) => wasTried).map(({ line }) => line);
    const last = Math.max(counts.newest, ...tried);
    const lost = failures.map(({ line }) => line).filter((line) => line <= last);
    const next = last + 1;
    const resume = `stopped before ${unit} ${next}; resume with --from-line ${next}`;
    if (lost.length === 0) {
      return resume;
    }
    return lost.length === 1 && lost[0] === last
      ? `${unit} ${last} failed and no later ${unit}s were attempted; use --from-line ${last} to retry it, or --from-line ${next} to skip it`
      : `no acknowledgement for ${unit}${lost.length === 1 ? "" : "s"} ${ranges(lost)}; ${resume}`;
  }

  const outcome: Outcome = {
    read: 0,
    acknowledged(line, bytes) {
      counts.acknowledged++;
      counts.bytes += bytes;
      counts.newest = Math.max(counts.newest, line);
      progress.update(counts.acknowledged, counts.bytes, source.share(counts.acknowledged + counts.failed));
    },
    failed(line, error) {
      // The first failure cancels the remaining lines, so their errors are not printed.
      if (!stopsAtFirst || counts.failed === 0) {
        progress.clear();
        printError(`danube: ${unit} ${line}: ${describeError(error)}`);
      }
      if (stopsAtFirst) {
        const wasTried = counts.failed === 0 || !isDanubeError(error) || error.outcome !== "not-sent";
        failures.push({ line, wasTried });
      }
      counts.failed++;
    },
    broken(error) {
      isBroken = true;
      progress.clear();
      printError(`danube: ${describeError(error)}`);
    },
    tell(topic, interrupted) {
      const { skipped, sent } = source.blank;
      const notes = [
        summary(counts.acknowledged, counts.bytes, now() - startedAt),
        counts.failed > 0 && `${count(counts.failed, unit)} failed or cancelled`,
        skipped > 0 && `${count(skipped, "blank line")} skipped`,
        sent > 0 && `${count(sent, "blank line")} sent (omit with --blank-lines skip)`,
        interrupted && `interrupted after ${count(outcome.read, unit)}`,
      ];
      printError(`${name} to ${topic}: ${notes.filter(Boolean).join("; ")}`);
      if (source.canGoOn && (interrupted || isBroken || (stopsAtFirst && counts.failed > 0))) {
        printError(`danube: ${whereToGoOn()}`);
      }
    },
    get isFailure() {
      return isBroken || counts.failed > 0;
    },
  };
  return outcome;
}

/** Formats numbers as ranges, such as `3, 5 to 9`. */
function ranges(numbers: readonly number[]): string {
  const found: { from: number; to: number }[] = [];
  for (const number of numbers.toSorted((a, b) => a - b)) {
    const last = found.at(-1);
    if (last?.to === number - 1) {
      last.to = number;
    } else {
      found.push({ from: number, to: number });
    }
  }
  return found.map(({ from, to }) => (from === to ? `${from}` : `${from} to ${to}`)).join(", ");
}
