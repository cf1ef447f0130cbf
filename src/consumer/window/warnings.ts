// The messages name no partition, so that a subscription warns only once.

import type { EventLog } from "../../events.ts";
import { shellCommand } from "../../lib/shell-command.ts";
import { defaultWindow } from "../../wire/window.ts";
import type { ResolvedSubscribeOptions } from "../options.ts";

interface Subject {
  readonly events: Pick<EventLog, "warn">;
  readonly options: Pick<ResolvedSubscribeOptions, "topic" | "subscription" | "window">;
}

function windowCommand({ topic, subscription, window }: Subject["options"]): string {
  return shellCommand("danube-js subscriptions window", [topic, subscription], `--size ${window ?? "N"}`);
}

export function warnOfSmallWindow({ events, options }: Subject, concurrency: number): void {
  const problem = `subscription ${options.subscription} on ${options.topic} cannot use its concurrency of ${concurrency}: the broker's window allows ${defaultWindow} unacknowledged messages per partition for all replicas together, and this client may not enlarge it`;
  const fix = `grant it the ManageTopic permission, or set "window" to the concurrency of all replicas, with deployTopic() or \`${windowCommand(options)}\``;
  events.warn("CONCURRENCY_UNUSED", `${problem}; ${fix}`);
}

/** @param actual Completes the phrase "its window is". */
export function warnOfOtherWindow({ events, options }: Subject, actual: string): void {
  const problem = `subscription ${options.subscription} on ${options.topic} specifies a "window" of ${options.window}, but its window on the broker is ${actual}`;
  events.warn("WINDOW_DIFFERS", `${problem}; to change that, call deployTopic() or run \`${windowCommand(options)}\``);
}
