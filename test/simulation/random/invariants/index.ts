import type { History } from "../history.ts";
import { Analysis, type Invariant, type Violation } from "./analysis.ts";
import * as delivery from "./delivery.ts";
import * as growth from "./growth.ts";
import * as handling from "./handling.ts";
import * as health from "./health.ts";
import * as reports from "./reports.ts";
import * as requests from "./requests.ts";
import * as scripts from "./scripts.ts";
import * as sends from "./sends.ts";

/** The guarantees of the manual. */
const invariants: readonly Invariant[] = [
  sends.sendsSettleInTime,
  sends.outcomesAreTrue,
  sends.sendsSucceed,
  sends.sendsAreRetried,
  sends.publishOrderHolds,
  sends.keysKeepTheirPartition,
  scripts.listedSubscriptionsReceiveMessages,
  scripts.scriptSendsSettle,
  scripts.flushAndCloseWaitForSends,
  delivery.deletionsLoseNothing,
  delivery.logsAreNotRewound,
  delivery.topicsKeepOneOwner,
  delivery.servicesFinish,
  delivery.messagesAreDelivered,
  delivery.deliveriesAreValid,
  handling.messagesAreHandledOnce,
  handling.handlingOrderHolds,
  handling.concurrencyIsLimited,
  requests.requestsGetReplies,
  health.callsDoNotFail,
  health.healthyApplicationsAreSilent,
  health.applicationsAreReady,
  health.closeReleasesEverything,
  reports.sendStallsAreReported,
  reports.consumerStallsAreReported,
  reports.bugStallsAreReported,
  reports.lossesAreNotOverstated,
  reports.lossesAreReported,
  growth.growthIsReported,
  growth.onlyGrowthIsReported,
];

export function checkInvariants(history: History): { analysis: Analysis; violations: Violation[] } {
  const analysis = new Analysis(history);
  return { analysis, violations: invariants.flatMap((invariant) => [...invariant(analysis)]) };
}
