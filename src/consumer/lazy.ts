// The modules that the first `subscribe` loads.
export { OpenSubscription } from "./open-subscription.ts";
export { createTasks } from "./tasks/tasks.ts";
