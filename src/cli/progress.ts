import { now as clock } from "../lib/time.ts";
import { delay } from "../lib/timers.ts";

/** A single-line progress display on a terminal. */
export interface Progress {
  /** Reports `done` messages totalling `bytes`. `fraction` is the completed fraction, from 0 to 1, if known. */
  update(done: number, bytes: number, fraction: number | undefined): void;
  /** Erases the progress line. */
  clear(): void;
}

export interface Terminal {
  isTTY?: boolean | undefined;
  columns?: number | undefined;
  write(text: string): unknown;
}

const throttleMs = 100;
/** Redraw interval while there are no updates. Redrawing is needed because the average rate keeps changing. */
const idleRedrawMs = 1_000;
const barWidth = 24;

/** Creates a progress display. It writes nothing unless `terminal` is a TTY. */
export function createProgress(terminal: Terminal, now: () => number = clock): Progress {
  if (!terminal.isTTY) {
    return { update() {}, clear() {} };
  }
  const startedAt = now();
  let writtenAt = Number.NEGATIVE_INFINITY;
  let latest: Parameters<Progress["update"]> = [0, 0, undefined];
  let cancelTimer = () => {};
  let isWaiting = false;
  // Throttled updates are drawn by a timer, because the next update may not arrive soon.
  const write = () => {
    isWaiting = false;
    cancelTimer();
    cancelTimer = delay(write, idleRedrawMs);
    writtenAt = now();
    const [done, bytes, fraction] = latest;
    const text = `${renderBar(fraction)}${formatSummary(done, bytes, now() - startedAt)}`;
    // Terminals of unknown width report 0 columns.
    terminal.write(`\r\x1b[2K${text.slice(0, (terminal.columns || 80) - 1)}`);
  };
  return {
    update(...args) {
      latest = args;
      if (now() - writtenAt >= throttleMs) {
        write();
      } else if (!isWaiting) {
        isWaiting = true;
        cancelTimer();
        cancelTimer = delay(write, throttleMs);
      }
    },
    clear() {
      cancelTimer();
      isWaiting = false;
      if (writtenAt > Number.NEGATIVE_INFINITY) {
        terminal.write("\r\x1b[2K");
      }
    },
  };
}

/** Formats a transfer summary, such as `1,024 messages, 57.8 kB, 2,048 messages/s`. */
export function formatSummary(messages: number, bytes: number, elapsedMs: number): string {
  const rate = elapsedMs > 0 ? Math.round((messages / elapsedMs) * 1_000) : messages;
  return `${formatCount(messages, "message")}, ${formatBytes(bytes)}, ${rate.toLocaleString("en")} messages/s`;
}

export function formatCount(n: number, noun: string): string {
  return `${n.toLocaleString("en")} ${noun}${n === 1 ? "" : "s"}`;
}

function formatBytes(bytes: number): string {
  for (const [unit, factor] of [
    ["GB", 1e9],
    ["MB", 1e6],
    ["kB", 1e3],
  ] as const) {
    if (bytes >= factor) {
      return `${(bytes / factor).toFixed(1)} ${unit}`;
    }
  }
  return formatCount(bytes, "byte");
}

function renderBar(fraction: number | undefined): string {
  if (fraction === undefined) {
    return "";
  }
  const filled = Math.round(Math.min(1, fraction) * barWidth);
  return `[${"#".repeat(filled)}${"-".repeat(barWidth - filled)}] ${Math.floor(fraction * 100)}% `;
}
