import { type Run, type Suite, suites } from "./suites.ts";

/** The command-line options that select runs by their parameters. Each can be repeated. */
export const selectors = ["runtime", "transport", "host", "browser"] as const;

export type Selection = { readonly [name in string]?: readonly string[] };

export interface SelectedRun extends Run {
  /** The name of its vitest project. */
  name: string;
  suite: Suite;
}

/** The runs of a suite that match the options. `filter` can also be a tier, `"all"`, or a list. */
export function selectRuns(filter: string, selection: Selection = {}): SelectedRun[] {
  const selectors = filter.split(",");
  return Object.entries(suites).flatMap(([suiteName, suite]) =>
    suite.runs
      .filter(({ tier = "extended" }) => [suiteName, tier, "all"].some((selector) => selectors.includes(selector)))
      .filter((run) => matches(run, selection))
      .map((run) => ({ ...run, name: nameOf(suiteName, run), suite })),
  );
}

/** One run per suite, named after it. Together they contain each test file once. */
export function defaultRuns(): SelectedRun[] {
  return Object.entries(suites).map(([name, suite]) => ({
    name,
    suite,
    run: suite.runs.find((run) => matches(run, {}))?.run ?? {},
  }));
}

function matches({ run, onlyWith }: Run, selection: Selection): boolean {
  if (onlyWith !== undefined && selection[onlyWith] === undefined) {
    return false;
  }
  // Runs without a runtime execute on Node.
  const parameters = { runtime: "node", ...run };
  return selectors.every((name) => selection[name]?.includes(String(parameters[name])) ?? true);
}

function nameOf(suiteName: string, { run, label }: Run): string {
  const { runtime, host, browser, entry, brokers, transport, proxy } = run;
  const parts = [
    runtime ?? host ?? browser,
    entry,
    brokers && (brokers === 1 ? "1 broker" : `${brokers} brokers`),
    transport && `${transport} transport`,
    proxy && `behind ${proxy}`,
    run.telemetry,
    label,
  ].filter(Boolean);
  return parts.length === 0 ? suiteName : `${suiteName}: ${parts.join(", ")}`;
}
