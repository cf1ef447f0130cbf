import type { CloseOptions } from "../../../src/entries/main.ts";
import type { Context } from "./program.ts";

/** An event that is injected into a running program. */
export interface Disruption {
  name: string;
  /** Returns promises that must also settle, or `false` if the target of the disruption does not exist yet. */
  inject(context: Context): false | Promise<unknown>[];
  /** Error codes that the program may receive afterwards. */
  codes: readonly string[];
  /** Milliseconds within which all pending calls must settle. */
  withinMs: number;
  closesClient?: boolean;
}

/** Short timeouts keep the number of steps in an outage small. */
export const timeouts = { attemptTimeoutMs: 20, createTimeoutMs: 50, sendTimeoutMs: 60 } as const;
/** Timeouts that are close together fire as one batch, up to 25 ms late. */
const longestCallMs = timeouts.sendTimeoutMs + 25;

export const abort: Disruption = {
  name: "the signal is aborted",
  inject({ controller }) {
    controller.abort("the user's reason");
    return [];
  },
  codes: ["CANCELED"],
  withinMs: 0,
};

export const outage: Disruption = {
  name: "all brokers stop responding",
  inject({ startOutage }) {
    startOutage();
    return [];
  },
  codes: ["TIMEOUT", "UNAVAILABLE"],
  withinMs: longestCallMs,
};

/** The ways to close the object that `select` returns. */
export function closing(
  target: string,
  select: (context: Context) => { close(options: CloseOptions): Promise<void> } | undefined,
): Disruption[] {
  const variants: { label: string; calls: CloseOptions[]; inOutage?: boolean }[] = [
    { label: "closed", calls: [{}] },
    { label: "closed immediately during an outage", calls: [{ timeoutMs: 0 }], inOutage: true },
    { label: "closed twice", calls: [{ timeoutMs: 1_000 }, { timeoutMs: 0 }] },
  ];
  return variants.map(({ label, calls, inOutage }) => ({
    name: `${target} is ${label}`,
    inject(context) {
      const closable = select(context);
      if (closable && inOutage) {
        context.startOutage();
      }
      return closable !== undefined && calls.map((options) => closable.close(options));
    },
    codes: ["CLOSED"],
    // A timeout of 0 takes two timers of 1 ms each.
    withinMs: calls.at(-1)?.timeoutMs === 0 ? 2 : longestCallMs,
  }));
}

export const closingClient: Disruption[] = closing("the client", ({ danube }) => danube).map((disruption) => ({
  ...disruption,
  closesClient: true,
}));
