import type { ClusterContext } from "../state/cluster-context.ts";

/** The real broker's text, which clients pass on to their users. */
export const localStorageWarning =
  "Data of this reliable topic is stored only on its broker. If the topic moves to another broker (unload, rebalance, broker stop or failure), its stored messages are lost. Configure shared storage to keep them: `danube cluster storage shared-fs` or `danube cluster storage object-store`.";

/** Whether a topic would leave its messages behind if it moved. */
export function isBoundToBroker({ standalone, options }: ClusterContext, { reliable }: { reliable: boolean }): boolean {
  return reliable && !standalone && options.storage === "local";
}
