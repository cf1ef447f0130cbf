import { TopicAdmin } from "../../gen/danube_admin/danube_admin_pb.ts";
import { CallFailure } from "../transport/call-failure.ts";
import type { AdminCalls } from "./calls.ts";
import { hasErrorCode } from "./errors.ts";

/** Whether the broker is older than Danube 0.17. Brokers report no version, so this tries a query of that release. */
export async function isLegacyBroker({ call }: AdminCalls, topic: string): Promise<boolean> {
  try {
    await call(TopicAdmin.method.explainConsumerStall, { topic }, topic);
    return false;
  } catch (error) {
    if (hasErrorCode(error, "UNSUPPORTED") && error.cause instanceof CallFailure) {
      return true;
    }
    throw error;
  }
}
