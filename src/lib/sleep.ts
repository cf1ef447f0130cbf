import { onAbort, untilAborted } from "./on-abort.ts";
import { clearTimeout, setTimeout } from "./time.ts";
import { unrefTimer } from "./unref-timer.ts";

/** The maximum timer delay in milliseconds (about 25 days). A longer delay would fire immediately. */
export const maxTimerMs = 0x7fff_ffff;

/** Resolves after `ms` milliseconds, or as soon as `signal` is aborted; never rejects. */
export function sleep(ms: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    let stopListening: (() => void) | undefined;
    const done = () => {
      clearTimeout(timer);
      stopListening?.();
      resolve();
    };
    const timer = setTimeout(done, Math.min(maxTimerMs, ms));
    stopListening = onAbort(signal, done);
  });
}

/** Runs `work` after `ms` milliseconds, without keeping the process alive. Returns a cancel function. */
export function delay(work: () => void, ms: number): () => void {
  const timer = setTimeout(work, ms);
  unrefTimer(timer);
  return () => clearTimeout(timer);
}

/** Like {@link sleep}, but does not keep the process alive. */
export async function sleepUnref(ms: number, signal: AbortSignal): Promise<void> {
  const over = new AbortController();
  const stop = delay(() => over.abort(), ms);
  await untilAborted(over.signal, signal);
  stop();
}
