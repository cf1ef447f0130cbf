import { unlessAborted } from "./single-flight.ts";
import { timeLimit } from "./time-limit.ts";

/** Waits until `work` settles, for at most `ms` milliseconds. Never rejects. */
export async function waitFor(work: Promise<unknown>, ms: number): Promise<void> {
  const limit = timeLimit(ms);
  await unlessAborted(work, limit.signal).catch(() => {});
  limit.end();
}
