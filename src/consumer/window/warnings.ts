// The messages name no partition, so that a subscription warns only once.

import type { EventLog } from "../../events.ts";
import { shellCommand } from "../../lib/shell-command.ts";
import { defaultWindow } from "../../wire/window.ts";
import type { Delivery } from "../delivery.ts";
import type { ResolvedSubscribeOptions } from "../options.ts";
import type { Observation } from "./observation.ts";
import { ShortageDetector } from "./shortage.ts";

interface Subject {
  readonly events: Pick<EventLog, "warn">;
  readonly options: Pick<ResolvedSubscribeOptions, "topic" | "subscription" | "window">;
}

/** Warns if a partition's messages show that its window is wrong, when the client may not change it. */
export class RefusalWarnings {
  readonly #subject: Subject;
  readonly #shortage = new ShortageDetector();
  #hasWarned = false;

  constructor(subject: Subject) {
    this.#subject = subject;
  }

  /** @param estimatedWindow Exceeds the default if the consumer has held more, so that an operator must have set it. */
  check(observation: Observation, held: readonly Delivery[], estimatedWindow: number, latencyMs: number): void {
    if (this.#hasWarned) {
      return;
    }
    const { window } = this.#subject.options;
    const { capacity, slots } = observation;
    const isDefault = estimatedWindow === defaultWindow && (window === undefined || window > defaultWindow);
    // Messages that wait for their key do not need more slots.
    const isMostlyStarted = 2 * held.filter(({ attempts }) => attempts > 0).length > held.length;
    const isStarved = isDefault && observation.isStarved && capacity > 1 && slots > defaultWindow && isMostlyStarted;
    if (window !== undefined && held.length > window) {
      this.#hasWarned = true;
      warnOfOtherWindow(this.#subject, "larger");
    } else if (this.#shortage.sample(isStarved, held, latencyMs)) {
      this.#hasWarned = true;
      warnOfSmallWindow(this.#subject, capacity);
    }
  }
}

function windowCommand({ topic, subscription, window }: Subject["options"]): string {
  return shellCommand("danube-js subscriptions window", [topic, subscription], `--size ${window ?? "N"}`);
}

function warnOfSmallWindow({ events, options }: Subject, concurrency: number): void {
  const problem = `subscription ${options.subscription} on ${options.topic} cannot use its concurrency of ${concurrency}: the broker's window allows ${defaultWindow} unacknowledged messages per partition for all replicas together, and this client may not enlarge it`;
  const fix = `grant it the ManageTopic permission, or set "window" to the concurrency of all replicas, with deployTopic() or \`${windowCommand(options)}\``;
  events.warn("CONCURRENCY_UNUSED", `${problem}; ${fix}`);
}

/** @param actual Completes the phrase "its window is". */
export function warnOfOtherWindow({ events, options }: Subject, actual: string): void {
  const problem = `subscription ${options.subscription} on ${options.topic} specifies a "window" of ${options.window}, but its window on the broker is ${actual}`;
  events.warn("WINDOW_DIFFERS", `${problem}; to change that, call deployTopic() or run \`${windowCommand(options)}\``);
}
