import type { createTasks } from "./jobs/services.ts";
import type { OpenSubscription } from "./open-subscription.ts";

interface ConsumerCode {
  readonly OpenSubscription: typeof OpenSubscription;
  readonly createTasks: typeof createTasks;
}

/** The loaded code. The promise is not cached, because a Worker must not await a promise from another request. */
let loaded: ConsumerCode | undefined;

/**
 * Loads the implementation of `subscribe` on demand. It makes up a third of the client's code, and publish-only scripts
 * do not need it.
 */
export async function loadConsumer(): Promise<ConsumerCode> {
  if (!loaded) {
    const [{ OpenSubscription }, { createTasks }] = await Promise.all([
      import("./open-subscription.ts"),
      import("./jobs/services.ts"),
    ]);
    loaded = { OpenSubscription, createTasks };
  }
  return loaded;
}
