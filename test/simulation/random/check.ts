import { toSourceStack } from "../harness/compile-bundle.ts";
import type { Programs } from "../harness/programs.ts";
import { type Execution, execute } from "./execute.ts";
import { expectedFailures } from "./expected-failures/index.ts";
import { type History, isAcknowledged } from "./history.ts";
import type { Violation } from "./invariants/analysis.ts";
import { checkInvariants } from "./invariants/index.ts";
import type { Scenario } from "./scenario.ts";

export interface Result extends Execution {
  /** The violations that neither an exception nor an expected failure explains. */
  readonly violations: readonly Violation[];
  /** The exceptions that were used, and the number of messages that each one excused. */
  readonly exceptions: ReadonlyMap<string, number>;
  /** Like `exceptions`, for the expected failures. */
  readonly expectedFailures: ReadonlyMap<string, number>;
  /** Number of acknowledged messages. A message counts once for each subscription that should receive it. */
  readonly messages: number;
  /** The names of the invariants that had something to check. */
  readonly inForce: readonly string[];
}

/** Runs a scenario and checks the invariants. */
export async function check(scenario: Scenario, programs?: Programs): Promise<Result> {
  const execution = await execute(scenario, programs);
  const { history, error } = execution;
  const result = {
    ...execution,
    violations: [] as Violation[],
    exceptions: new Map<string, number>(),
    expectedFailures: new Map<string, number>(),
    inForce: [] as string[],
    messages: error ? 0 : countMessages(history),
  };
  if (error) {
    result.violations.push({
      kind: `uncaught: ${error.message.slice(0, 40)}`,
      message: toSourceStack(String(error.stack)),
    });
    return result;
  }
  const { analysis, violations, inForce } = checkInvariants(history);
  result.inForce = inForce;
  const excused = new Set<string>();
  for (const violation of violations) {
    const { exception, subscription, send, id = send?.id } = violation;
    const name = exception ?? Object.entries(expectedFailures).find(([, matches]) => matches(violation, analysis))?.[0];
    if (name === undefined) {
      result.violations.push(violation);
      continue;
    }
    const tally = exception ? result.exceptions : result.expectedFailures;
    const countBefore = excused.size;
    if (subscription !== undefined && id !== undefined) {
      excused.add(`${subscription} ${id}`);
    }
    tally.set(name, (tally.get(name) ?? 0) + excused.size - countBefore);
  }
  return result;
}

function countMessages({ scenario, sends, scriptRuns }: History): number {
  return (
    sends.filter(isAcknowledged).length * scenario.services.length +
    scriptRuns.flatMap((run) => run.sends).filter(isAcknowledged).length * (scenario.script?.subscriptions ?? 0)
  );
}

/** Returns one line for each kind of violation. */
export function describe(violations: readonly Violation[]): string[] {
  return [...Map.groupBy(violations, ({ kind }) => kind)].map(
    ([kind, [first, ...others]]) =>
      `${kind}: ${first?.message}${others.length > 0 ? ` (and ${others.length} more)` : ""}`,
  );
}
