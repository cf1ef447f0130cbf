import { exceptions, isException } from "../../support/exceptions.ts";
import type { Result } from "./check.ts";
import { invariantNames } from "./invariants/index.ts";

/** Sums up the results of an exploration, and shows how much was checked and excused. */
export class Report {
  readonly #excuses = new Map<string, { scenarios: number; messages: number }>();
  readonly #inForce = new Map(invariantNames.map((name) => [name, 0]));
  readonly #totals = { passed: 0, failed: 0, messages: 0, excused: 0, simulatedMs: 0 };

  add(result: Result): void {
    const totals = this.#totals;
    totals[result.violations.length === 0 ? "passed" : "failed"]++;
    totals.messages += result.messages;
    totals.simulatedMs += result.history.endedAt;
    for (const name of result.inForce) {
      this.#inForce.set(name, (this.#inForce.get(name) ?? 0) + 1);
    }
    for (const [name, messages] of [...result.exceptions, ...result.expectedFailures]) {
      const counts = this.#excuses.get(name) ?? { scenarios: 0, messages: 0 };
      this.#excuses.set(name, { scenarios: counts.scenarios + 1, messages: counts.messages + messages });
      totals.excused += messages;
    }
  }

  /** The share of the acknowledged messages to which every invariant applied. */
  checkedShare(): number {
    return 1 - this.#totals.excused / Math.max(this.#totals.messages, 1);
  }

  format(run: string): string {
    const { passed, failed, messages, excused, simulatedMs } = this.#totals;
    const row = (scenarios: unknown, messages: unknown, text: string) =>
      `${String(scenarios).padStart(9)} ${String(messages).padStart(9)}  ${text}`;
    const labelOf = (name: string) =>
      isException(name) ? `${name} (docs/${exceptions[name]})` : `expected failure: ${name}`;
    return [
      row("scenarios", "", "invariant in force"),
      ...[...this.#inForce].map(([name, scenarios]) => row(scenarios, "", name)),
      row("scenarios", "messages", "excused by"),
      ...[...this.#excuses]
        .sort(([, a], [, b]) => b.messages - a.messages || b.scenarios - a.scenarios)
        .map(([name, counts]) => row(counts.scenarios, counts.messages, labelOf(name))),
      `${messages - excused} of ${messages} acknowledged messages (${(100 * this.checkedShare()).toFixed(1)} %) were checked in full`,
      `simulated ${(simulatedMs / 3_600_000).toFixed(1)} hours ${run}`,
      `${passed} passed, ${failed} failed`,
    ].join("\n");
  }
}
