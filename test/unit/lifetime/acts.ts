import type { CloseOptions } from "../../../src/entries/main.ts";
import { type Act, sendTimeoutMs } from "./walk.ts";

/** Timeouts that are close together fire as one batch. */
export const slackMs = 25;

export const abort: Act = {
  name: "the signal is aborted",
  act({ abort }) {
    abort();
    return [];
  },
  codes: ["CANCELED"],
  withinMs: 0,
  closesClient: false,
};

export const silence: Act = {
  name: "all brokers stop responding",
  act({ brokers }) {
    brokers.silence(true);
    return [];
  },
  codes: ["TIMEOUT", "UNAVAILABLE"],
  withinMs: sendTimeoutMs + slackMs,
  closesClient: false,
};

interface Closing {
  name: string;
  options: readonly CloseOptions[];
  /** Whether the brokers stop responding at the time of closing. */
  silent?: boolean;
}

export const closings = (what: string): readonly Closing[] => [
  { name: `${what} is closed`, options: [{}] },
  { name: `${what} is closed immediately during an outage`, options: [{ timeoutMs: 0 }], silent: true },
  { name: `${what} is closed twice`, options: [{ timeoutMs: 1_000 }, { timeoutMs: 0 }] },
];

export const closeClient: readonly Act[] = closings("the client").map(({ name, options, silent = false }) => ({
  name,
  act({ danube, brokers }) {
    brokers.silence(silent);
    return options.map((option) => danube.close(option));
  },
  codes: ["CLOSED"],
  withinMs: options.at(-1)?.timeoutMs === 0 ? 1 : sendTimeoutMs + slackMs,
  closesClient: true,
}));
