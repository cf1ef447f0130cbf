import type { Analysis, Violation } from "../invariants/analysis.ts";

/** Whether the history has evidence that one known bug caused the violation. */
export type Matcher = (violation: Violation, analysis: Analysis) => boolean;
