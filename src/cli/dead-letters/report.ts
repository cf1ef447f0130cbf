import type { ReplayRunOptions } from "../../client/replay-run.ts";
import type { Message } from "../../consumer/message.ts";
import { isDanubeError } from "../../errors.ts";
import { toCliMessage } from "../error-messages.ts";
import { print, printError } from "../output.ts";
import { toSingleLine } from "../table.ts";

/** Counts the outcomes as they happen, because a command that fails has no result. */
export interface LetterReport {
  /** Counts a dead letter that has been replayed or discarded. */
  count(letter: Message): void;
  readonly onLetter: NonNullable<ReplayRunOptions["onLetter"]>;
  printSummary(): void;
}

export function createReport(verb: "replayed" | "discarded", allSubscriptions: boolean = false): LetterReport {
  const [taken, kept] = [new Map<string, number>(), new Map<string, number>()];
  const add = (counts: Map<string, number>, label: string) => counts.set(label, (counts.get(label) ?? 0) + 1);
  const count = ({ deadLetter }: Message) =>
    add(taken, `${allSubscriptions ? "every subscription" : deadLetter?.subscription} of ${deadLetter?.topic}`);

  return {
    count,
    onLetter(letter, outcome, reason) {
      if (outcome === "replayed") {
        count(letter);
      } else if (outcome === "removed") {
        printError(`danube: removed, because it is not a dead letter: ${letter.text()}`);
      } else if (reason?.code === "TOPIC_NOT_FOUND") {
        // The replay's error states the other reason.
        add(kept, toCliMessage(reason));
      }
    },
    printSummary() {
      for (const [recipient, count] of taken) {
        print(toSingleLine(`${recipient}: ${count}`));
      }
      print(`${[...taken.values()].reduce((sum, count) => sum + count, 0)} ${verb}`);
      for (const [reason, count] of kept) {
        printError(`danube: ${count} kept: ${reason}`);
      }
    },
  };
}

/** Waits for `work`, and then prints the summary, even after a failure. Resolves with `undefined` if it was canceled. */
export function withSummary<T>({ printSummary }: LetterReport, work: Promise<T>): Promise<T | undefined> {
  return work
    .catch((error) => (isDanubeError(error) && error.code === "CANCELED" ? undefined : Promise.reject(error)))
    .finally(printSummary);
}
