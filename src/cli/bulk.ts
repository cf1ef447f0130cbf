import type { BrokerSummary } from "../admin/admin.ts";
import { isDanubeError } from "../errors.ts";
import { type BulkSender, bulkOption } from "../producer/bulk.ts";
import { checkSameCluster, withCompanionAdmin } from "./companion-admin.ts";
import { adminUrlOption, type ConnectionValues } from "./connection.ts";
import type { Values } from "./options.ts";

export const metricsOption = {
  metrics: {
    type: "string",
    multiple: true,
    value: "URL",
    help: "broker metrics URL, such as http://host:9040/metrics; may be repeated (default: the addresses that brokers advertise)",
  },
} as const;

const waitOption = {
  "no-wait-for-consumers": {
    type: "boolean",
    help: "do not pause for a subscription that is far behind, which then loses messages on Danube 0.16 and earlier",
  },
} as const;

/** The options of the commands that publish many messages. */
export const bulkOptions: typeof waitOption & typeof metricsOption & typeof adminUrlOption = {
  ...waitOption,
  ...metricsOption,
  ...adminUrlOption,
};

/** Returns the options with which a command's producers wait for consumers, and fail rather than stop waiting. */
export function toBulkSender(values: Values<typeof bulkOptions> & ConnectionValues, topic: string): BulkSender {
  let brokers: ReturnType<typeof listBrokers> | undefined;
  async function listBrokers(): Promise<BrokerSummary[]> {
    // Another cluster would point to its own backlog. Without a list, producers try the conventional metrics port.
    await checkSameCluster(values, topic);
    return withCompanionAdmin(values, (admin) => admin.brokers.list());
  }
  return {
    waitForConsumers: !values["no-wait-for-consumers"],
    [bulkOption]: { listBrokers: () => (brokers ??= listBrokers()) },
  };
}

export function isBacklogFull(error: unknown): boolean {
  return isDanubeError(error) && error.code === "BACKLOG_FULL";
}

/** Follows the instructions for resuming. */
export const fullBacklogHint =
  "once that subscription has caught up, or with --no-wait-for-consumers to let it lose messages";
