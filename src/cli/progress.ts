import { now as clock } from "../lib/time.ts";
import { delay } from "../lib/timers.ts";

/** A single-line progress display on a terminal. */
export interface Progress {
  /** Reports `done` messages totalling `bytes`. `share` is the completed fraction, from 0 to 1, if known. */
  update(done: number, bytes: number, share: number | undefined): void;
  /** Erases the progress line. */
  clear(): void;
}

export interface Terminal {
  isTTY?: boolean | undefined;
  columns?: number | undefined;
  write(text: string): unknown;
}

const everyMs = 100;
/** Redraw interval while there are no updates. Redrawing is needed because the average rate keeps changing. */
const idleMs = 1_000;
const barWidth = 24;

/** Creates a progress display. It writes nothing unless `terminal` is a TTY. */
export function createProgress(terminal: Terminal, now: () => number = clock): Progress {
  if (!terminal.isTTY) {
    return { update() {}, clear() {} };
  }
  const startedAt = now();
  let writtenAt = Number.NEGATIVE_INFINITY;
  let latest: Parameters<Progress["update"]> = [0, 0, undefined];
  let stop = () => {};
  let isWaiting = false;
  // Throttled updates are drawn by a timer, because the next update may not arrive soon.
  const write = () => {
    isWaiting = false;
    stop();
    stop = delay(write, idleMs);
    writtenAt = now();
    const [done, bytes, share] = latest;
    const text = `${bar(share)}${summary(done, bytes, now() - startedAt)}`;
    // Terminals of unknown width report 0 columns.
    terminal.write(`\r\x1b[2K${text.slice(0, (terminal.columns || 80) - 1)}`);
  };
  return {
    update(...numbers) {
      latest = numbers;
      if (now() - writtenAt >= everyMs) {
        write();
      } else if (!isWaiting) {
        isWaiting = true;
        stop();
        stop = delay(write, everyMs);
      }
    },
    clear() {
      stop();
      isWaiting = false;
      if (writtenAt > Number.NEGATIVE_INFINITY) {
        terminal.write("\r\x1b[2K");
      }
    },
  };
}

/** Formats a transfer summary, such as `1,024 messages, 57.8 kB, 2,048 messages/s`. */
export function summary(messages: number, bytes: number, tookMs: number): string {
  const rate = tookMs > 0 ? Math.round((messages / tookMs) * 1_000) : messages;
  return `${count(messages, "message")}, ${size(bytes)}, ${rate.toLocaleString("en")} messages/s`;
}

export function count(n: number, what: string): string {
  return `${n.toLocaleString("en")} ${what}${n === 1 ? "" : "s"}`;
}

function size(bytes: number): string {
  for (const [unit, factor] of [
    ["GB", 1e9],
    ["MB", 1e6],
    ["kB", 1e3],
  ] as const) {
    if (bytes >= factor) {
      return `${(bytes / factor).toFixed(1)} ${unit}`;
    }
  }
  return count(bytes, "byte");
}

function bar(share: number | undefined): string {
  if (share === undefined) {
    return "";
  }
  const full = Math.round(Math.min(1, share) * barWidth);
  return `[${"#".repeat(full)}${"-".repeat(barWidth - full)}] ${Math.floor(share * 100)}% `;
}
