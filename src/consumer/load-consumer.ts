import type { OpenSubscription } from "./open-subscription.ts";
import type { createTasks } from "./tasks/tasks.ts";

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
      import("./tasks/tasks.ts"),
    ]);
    loaded = { OpenSubscription, createTasks };
  }
  return loaded;
}
