import type { Subscription } from "../../consumer/subscription.ts";
import { isDanubeError } from "../../errors.ts";
import { sleep } from "../../lib/sleep.ts";
import { self } from "../called.ts";
import type { ConnectionValues } from "../connection.ts";
import { describeError } from "../describe.ts";
import { withNearAdmin } from "../near-admin.ts";
import { printError } from "../output.ts";

// A subscription without a given name gets all messages and takes none from other consumers. Brokers never forget one by themselves, so it is deleted.

export function newName(): string {
  return `danube-consume-${crypto.randomUUID().slice(0, 8)}`;
}

/** Brokers need a moment to see that a consumer has gone: two seconds, in all. */
const attempts = 20;

/** Deletes it by the administration, or tells that it stays. */
export async function forget(
  { topic, subscription }: Subscription<unknown>,
  values: ConnectionValues & { admin?: string | undefined },
): Promise<void> {
  try {
    await withNearAdmin(values, async ({ subscriptions }) => {
      for (let attempt = 1; ; attempt++) {
        try {
          if (!(await subscriptions.unsubscribe(topic, subscription))) {
            throw new Error("the administration does not know it");
          }
          return;
        } catch (error) {
          if (attempt === attempts || !isDanubeError(error) || error.code !== "EXCLUSIVE_CONSUMER") {
            throw error;
          }
          await sleep(100);
        }
      }
    });
  } catch (error) {
    const remedy = `\`${self} subscriptions unsubscribe ${topic} ${subscription} --admin URL\` deletes it`;
    printError(`danube: a subscription is left behind: ${describeError(error)}\n${remedy}`);
  }
}
