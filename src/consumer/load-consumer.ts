import { loadOnce } from "../lib/load-once.ts";
import type { createTaskServices } from "./jobs/services.ts";
import type { OpenSubscription } from "./open-subscription.ts";

interface ConsumerModule {
  readonly OpenSubscription: typeof OpenSubscription;
  readonly createTaskServices: typeof createTaskServices;
}

/**
 * Loads the implementation of `subscribe` on demand. It makes up a third of the client's code, and publish-only scripts
 * do not need it.
 */
export const loadConsumer: () => Promise<ConsumerModule> = /* @__PURE__ */ loadOnce(async () => {
  const [{ OpenSubscription }, { createTaskServices }] = await Promise.all([
    import("./open-subscription.ts"),
    import("./jobs/services.ts"),
  ]);
  return { OpenSubscription, createTaskServices };
});
