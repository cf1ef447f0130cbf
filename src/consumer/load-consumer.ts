import type { createTaskServices } from "./jobs/services.ts";
import type { OpenSubscription } from "./open-subscription.ts";

interface ConsumerModule {
  readonly OpenSubscription: typeof OpenSubscription;
  readonly createTaskServices: typeof createTaskServices;
}

/** The loaded code. The promise is not cached, because a Worker must not await a promise from another request. */
let loaded: ConsumerModule | undefined;

/**
 * Loads the implementation of `subscribe` on demand. It makes up a third of the client's code, and publish-only scripts
 * do not need it.
 */
export async function loadConsumer(): Promise<ConsumerModule> {
  if (!loaded) {
    const [{ OpenSubscription }, { createTaskServices }] = await Promise.all([
      import("./open-subscription.ts"),
      import("./jobs/services.ts"),
    ]);
    loaded = { OpenSubscription, createTaskServices };
  }
  return loaded;
}
