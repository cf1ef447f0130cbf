// What a scenario needs for an invariant to have anything to check.
import { isAcknowledged } from "../history.ts";
import type { Analysis } from "./analysis.ts";

export type Precondition = (analysis: Analysis) => boolean;

export const always: Precondition = () => true;
export const isHealthy: Precondition = ({ isHealthy }) => isHealthy;
export const hasFaults: Precondition = ({ hasFaults }) => hasFaults;
export const hasServices: Precondition = ({ services }) => services.length > 0;
export const hasScript: Precondition = ({ history }) => history.scriptRuns.length > 0;
export const hasRequests: Precondition = ({ history }) => history.requests.length > 0;
export const hasGrown: Precondition = ({ history }) => history.growths.length > 0;
export const hasBrokerBugs: Precondition = ({ scenario }) => scenario.cluster.bugs;
export const forbidsErrors: Precondition = ({ services, hasFaults }) => services.length > 0 || !hasFaults;

export const hasOrderedSends: Precondition = ({ scenario }) =>
  scenario.publishers.some(({ order, lifetime }) => order !== "none" && lifetime !== "per-message");

export const routesByKey: Precondition = ({ scenario }) =>
  scenario.topic.partitions > 1 && scenario.publishers.some(({ keys }) => keys > 0);

export const listsSubscriptions: Precondition = ({ scenario, history }) =>
  Boolean(scenario.script?.subscriptions) && history.scriptRuns.some(({ sends }) => sends.some(isAcknowledged));

export const forbidsDuplicates: Precondition = ({ services, isHealthy, scenario }) =>
  services.length > 0 &&
  (isHealthy || scenario.publishers.some(({ deduplicate, resendAfterS }) => deduplicate || resendAfterS !== null));

export const hasCutOffConsumer: Precondition = ({ history }) =>
  history.processes.some(({ samples }) => samples.some(({ isCutOff }) => isCutOff));

export const hasReliableLosses: Precondition = ({ history, scenario, services }) =>
  scenario.topic.dispatch === "reliable" &&
  history.losses.some(
    (loss) => loss.ids.size > 0 && services.some(({ subscription }) => subscription === loss.subscription),
  );
