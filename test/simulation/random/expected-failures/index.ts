import { deliveryFailures } from "./delivery.ts";
import { lossReportFailures } from "./loss-reports.ts";
import type { Matcher } from "./matcher.ts";
import { ownershipFailures } from "./ownership.ts";

/**
 * Known bugs and limits of the client, by name. Each predicate recognizes the violations that one of them causes, and
 * `scenarios/NAME.json` reproduces it. Remove the entry when you fix the bug, and keep the scenario.
 */
export const expectedFailures: Readonly<Record<string, Matcher>> = {
  ...ownershipFailures,
  ...deliveryFailures,
  ...lossReportFailures,
};
