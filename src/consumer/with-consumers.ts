import type { OwnClient } from "../client.ts";
import type { Danube } from "../danube.ts";
import { createHealth } from "../diagnostics/health.ts";
import { closedError } from "../errors.ts";
import { createKeyedLock } from "../lib/keyed-lock.ts";
import { now } from "../lib/time.ts";
import { waitFor } from "../lib/wait-for.ts";
import type { CloseOptions } from "../producer/options.ts";
import { OpenSubscription, type SubscriptionContext } from "./open-subscription.ts";
import { resolveSubscribeOptions, type SubscribeOptions } from "./options.ts";
import type { Subscription } from "./subscription.ts";

/** How long subscriptions may tidy up when the client is closed: by default, and however little time is given. */
const [tidyMs, leastTidyMs] = [5_000, 1_000];

/** A client that also consumes. */
export function withConsumers(
  client: OwnClient,
  parts: Pick<SubscriptionContext, "repaired" | "telemetry" | "tasks">,
): Danube {
  const { danube, cluster, options: defaults } = client;
  const open: SubscriptionContext["open"] = new Set();
  const underWay = new Set<Promise<unknown>>();
  const closing = new AbortController();
  const opening = new Set<{ topic: string }>();
  const [lock, clientClosing] = [createKeyedLock(), closing.signal];
  const context = { ...parts, cluster, lock, clientClosing, danube: { ...danube, subscribe }, open, tidy };

  function tidy(work: Promise<unknown>): void {
    const settled: Promise<unknown> = work.catch(() => {}).then(() => underWay.delete(settled));
    underWay.add(settled);
  }

  async function tidied(): Promise<void> {
    while (underWay.size > 0) {
      await Promise.all(underWay);
    }
  }

  async function subscribe<T>(options: SubscribeOptions<T>): Promise<Subscription<T>> {
    const wanted = resolveSubscribeOptions(options, defaults);
    if (closing.signal.aborted) {
      throw closedError("the client");
    }
    const subscribing = new OpenSubscription<T>(context, wanted).open();
    tidy(subscribing);
    opening.add(wanted);
    return subscribing.finally(() => opening.delete(wanted));
  }

  /** Handlers send: subscriptions are closed before producers, within the same time. */
  async function close(options: CloseOptions = {}): Promise<void> {
    const since = now();
    closing.abort();
    if (open.size + underWay.size === 0) {
      return danube.close(options);
    }
    await Promise.all([...open].map((subscription) => subscription.close(options)));
    const { timeoutMs } = options;
    const left = () => timeoutMs && Math.max(0, Math.round(timeoutMs - (now() - since)));
    await waitFor(tidied(), Math.max(leastTidyMs, left() ?? tidyMs));
    await danube.close({ ...options, timeoutMs: left() });
  }

  const status = () => {
    const below = danube.status();
    return { ...below, subscriptions: [...open].map((one) => one.status()).concat(below.subscriptions) };
  };
  const health = createHealth(danube, { open, opening, closing: closing.signal });
  return { ...danube, subscribe, status, health, close, [Symbol.asyncDispose]: () => close() };
}
