import type { Subscription } from "../../consumer/subscription.ts";
import { isDanubeError } from "../../errors.ts";
import { shellCommand } from "../../lib/shell-command.ts";
import { sleep } from "../../lib/timers.ts";
import type { ConnectionValues } from "../connection.ts";
import { describeError } from "../describe-error.ts";
import { cliName } from "../invocation.ts";
import { withLazyAdmin } from "../lazy-admin.ts";
import { printError } from "../output.ts";

// Without --subscription, the CLI uses a temporary subscription, which receives all messages without affecting other
// consumers. Brokers never remove subscriptions automatically, so the CLI deletes it on exit.

export function generateSubscriptionName(): string {
  return `danube-consume-${crypto.randomUUID().slice(0, 8)}`;
}

/** Short, because the user is waiting for the command to exit. */
const timeoutMs = 2_000;
/** Behind a proxy that refuses CloseConsumer, brokers detect the disconnect only after a delay. */
const maxAttempts = 20;

/** Deletes the subscription via the admin API. Prints a warning if that fails. */
export async function deleteTemporarySubscription(
  { topic, subscription }: Subscription<unknown>,
  values: ConnectionValues & { admin?: string | undefined },
): Promise<void> {
  try {
    await withLazyAdmin({ ...values, "timeout-ms": String(timeoutMs) }, async ({ subscriptions }) => {
      for (let attempt = 1; ; attempt++) {
        try {
          if (!(await subscriptions.unsubscribe(topic, subscription))) {
            throw new Error("subscription not found by the admin API");
          }
          return;
        } catch (error) {
          if (attempt === maxAttempts || !isDanubeError(error) || error.code !== "EXCLUSIVE_CONSUMER") {
            throw error;
          }
          await sleep(100);
        }
      }
    });
  } catch (error) {
    const command = shellCommand(`${cliName} subscriptions unsubscribe`, [topic, subscription]);
    const hint = `run \`${command}\` to delete it`;
    printError(`danube: cannot delete the temporary subscription: ${describeError(error)}\n${hint}`);
  }
}
