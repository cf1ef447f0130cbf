import type { Programs } from "../harness/programs.ts";
import type { ExceptionName } from "./exceptions.ts";
import { execute } from "./execute.ts";
import { expectedFailures } from "./expected-failures.ts";
import type { History } from "./history.ts";
import type { Violation } from "./invariants/analysis.ts";
import { checkInvariants } from "./invariants/index.ts";
import type { Scenario } from "./scenario.ts";

export interface Result {
  /** The violations that neither an exception nor an expected failure explains. */
  readonly violations: readonly Violation[];
  readonly exceptions: ReadonlySet<ExceptionName>;
  readonly expectedFailures: ReadonlySet<string>;
  /** Absent if the scenario did not run to its end. */
  readonly history?: History;
  readonly trace?: number;
}

/** Runs a scenario and checks the invariants. */
export async function check(scenario: Scenario, programs?: Programs): Promise<Result> {
  const result = {
    violations: [] as Violation[],
    exceptions: new Set<ExceptionName>(),
    expectedFailures: new Set<string>(),
  };
  const execution = await execute(scenario, programs).catch((error: Error) => {
    result.violations.push({ kind: `uncaught: ${error.message.slice(0, 40)}`, message: String(error.stack) });
  });
  if (!execution) {
    return result;
  }
  const { analysis, violations } = checkInvariants(execution.history);
  for (const violation of violations) {
    const expected = Object.entries(expectedFailures).find(([, matches]) => matches(violation, analysis))?.[0];
    if (violation.exception) {
      result.exceptions.add(violation.exception);
    } else if (expected) {
      result.expectedFailures.add(expected);
    } else {
      result.violations.push(violation);
    }
  }
  return { ...result, ...execution };
}

/** Returns one line for each kind of violation. */
export function describe(violations: readonly Violation[]): string[] {
  return [...Map.groupBy(violations, ({ kind }) => kind)].map(
    ([kind, [first, ...others]]) =>
      `${kind}: ${first?.message}${others.length > 0 ? ` (and ${others.length} more)` : ""}`,
  );
}
