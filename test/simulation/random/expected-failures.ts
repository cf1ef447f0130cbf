import type { Analysis, Violation } from "./invariants/analysis.ts";

type Matcher = (violation: Violation, analysis: Analysis) => boolean;

/**
 * Known bugs of the client, by name. Each predicate recognizes the violations that the bug causes, and
 * `scenarios/NAME.json` reproduces it. Remove the entry when you fix the bug, and keep the scenario.
 */
export const expectedFailures: Readonly<Record<string, Matcher>> = {
  "new-partition-makes-service-unready": ({ kind, message }, { history }) =>
    kind === "healthy application not ready" && history.growths.some(({ partition }) => message.endsWith(partition)),
  "short-lived-producers-hide-stalls": ({ kind, send }) =>
    kind === "send stall not reported" && (send?.spec.lifetime === "per-message" || send?.spec.timeoutS === 5),
  "silent-broker-is-not-reported": ({ kind }) => kind === "consumer stall not reported",
  "long-jobs-make-service-unready": ({ kind, message }) =>
    kind === "healthy application not ready" && message.includes("fill its delivery window"),
};
