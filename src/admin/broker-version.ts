import { explainConsumerStall } from "../../gen/danube_admin/danube_admin_wire.ts";
import { CallFailure } from "../transport/call-failure.ts";
import type { AdminCalls } from "./calls.ts";
import { hasErrorCode, redirectOf } from "./errors.ts";

/** Whether the broker is older than Danube 0.17. Brokers report no version, so this tries a query of that release. */
export function isLegacyBroker(calls: AdminCalls, topic: string): Promise<boolean> {
  return calls.followRedirects(topic, undefined, async (invoke) => {
    try {
      await invoke(explainConsumerStall, { topic });
      return false;
    } catch (error) {
      if (hasErrorCode(error, "UNSUPPORTED") && error.cause instanceof CallFailure) {
        return true;
      }
      // A redirect answers the question, even if the owner is down.
      if (redirectOf(error) !== undefined) {
        return false;
      }
      throw error;
    }
  });
}
