import type { History } from "../history.ts";
import { Analysis, type Invariant, type Violation } from "./analysis.ts";
import * as delivery from "./delivery.ts";
import * as growth from "./growth.ts";
import * as handBack from "./hand-back.ts";
import * as handling from "./handling.ts";
import * as health from "./health.ts";
import * as when from "./preconditions.ts";
import * as reports from "./reports.ts";
import * as requests from "./requests.ts";
import * as scripts from "./scripts.ts";
import * as sends from "./sends.ts";

/** The guarantees of the manual. Each is always checked: its precondition serves only the report. */
const invariants: readonly (readonly [Invariant, when.Precondition])[] = [
  [sends.sendsSettleInTime, when.always],
  [sends.outcomesAreTrue, when.always],
  [sends.sendsSucceed, when.always],
  [sends.sendsAreRetried, when.hasFaults],
  [sends.publishOrderHolds, when.hasOrderedSends],
  [sends.keysKeepTheirPartition, when.routesByKey],
  [scripts.listedSubscriptionsReceiveMessages, when.listsSubscriptions],
  [scripts.scriptSendsSettle, when.hasScript],
  [scripts.flushAndCloseWaitForSends, when.hasScript],
  [delivery.logsAreNotRewound, when.hasBrokerBugs],
  [delivery.servicesFinish, when.hasServices],
  [delivery.messagesAreDelivered, when.hasServices],
  [delivery.deliveriesAreValid, when.hasServices],
  [handling.messagesAreHandledOnce, when.forbidsDuplicates],
  [handling.handlingOrderHolds, handling.promisesOrder],
  [handling.concurrencyIsLimited, when.hasServices],
  [handBack.startedMessagesStay, handBack.hasUndisturbedReplicas],
  [handBack.workGoesToFreeReplicas, handBack.hasOneLongJob],
  [requests.requestsGetReplies, when.hasRequests],
  [health.callsDoNotFail, when.forbidsErrors],
  [health.healthyApplicationsAreSilent, when.isHealthy],
  [health.applicationsAreReady, when.always],
  [health.closeKeepsItsTimeout, when.always],
  [health.closeReleasesEverything, when.always],
  [reports.sendStallsAreReported, reports.hasWaitingSends],
  [reports.consumerStallsAreReported, when.hasCutOffConsumer],
  [reports.bugStallsAreReported, reports.hasDetectableStall],
  [reports.hiddenLogsAreReported, reports.hasHiddenLog],
  [reports.lossesAreNotOverstated, when.hasServices],
  [reports.lossesAreReported, when.hasReliableLosses],
  [growth.growthIsReported, when.hasGrown],
  [growth.onlyGrowthIsReported, when.always],
];

export const invariantNames: readonly string[] = invariants.map(([{ name }]) => name);

export function checkInvariants(history: History): { analysis: Analysis; violations: Violation[]; inForce: string[] } {
  const analysis = new Analysis(history);
  return {
    analysis,
    violations: invariants.flatMap(([invariant]) => [...invariant(analysis)]),
    inForce: invariants.filter(([, applies]) => applies(analysis)).map(([{ name }]) => name),
  };
}
