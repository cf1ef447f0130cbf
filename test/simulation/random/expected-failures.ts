import type { Analysis, Violation } from "./invariants/analysis.ts";

/**
 * Known bugs of the client, by name. Each predicate recognizes the violations that the bug causes, and
 * `scenarios/NAME.json` reproduces it. Remove the entry when you fix the bug, and keep the scenario.
 */
export const expectedFailures: Readonly<Record<string, (violation: Violation, analysis: Analysis) => boolean>> = {};
