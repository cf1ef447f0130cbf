// Identifies the caller of an async iterator's `next()`. A stream calls it exactly as a `for await` loop does, but
// before the previous value has been written, so only the stack trace distinguishes the two. Delete this file when
// runtimes tell a source whether its values were written.

import { runtimeVersion } from "../../lib/runtime-version.ts";

/** Matches the synchronous stack frames of `pipeline`, `Readable.from` and `ReadableStream.from`. */
const streamFrame = /at (?!async ).*(pumpTo(Node|Web)\b|streams\/from\b|pullAlgorithm|CallPullIfNeeded)/;

/**
 * Bun's streams have no named frames, so this matches a `pull` that no script has called. Only the first call counts,
 * because a loop in any function of that name has no caller once it has awaited.
 */
const bunPullFrame = /at pull \(.*(\n.*\(native\b.*)*$/;

/** Such a function looks the same if it awaits something before its loop, and nothing awaits the function. */
export const falseAlarmHint: string = runtimeVersion.Bun
  ? '; if the loop is in your own function "pull", rename that'
  : "";

/**
 * Matches RxJS's `from` around a generator, which hides the interop method. An operator that merely starts a loop has
 * the same frame, but only in the first call.
 */
const rxjsFrame = /at (?!async ).*observable.innerFrom/;

/**
 * Number of `next()` calls whose stack trace is inspected. The first call is not enough: if a generator awaits
 * something before its loop, the stream that reads the generator is on the stack only from the second call.
 */
export const inspectedCalls = 2;

/** Returns whether a stream is among the callers. The error must be created in `next()`. */
export function isCalledByStream({ stack = "" }: Error, isFirstCall: boolean): boolean {
  if (streamFrame.test(stack)) {
    return true;
  }
  return isFirstCall ? runtimeVersion.Bun !== undefined && bunPullFrame.test(stack) : rxjsFrame.test(stack);
}

/**
 * Returns whether the caller is an async function at the end of Node's `pipeline`. `trace` must be created in `next()`.
 * A generator stage never matches, because its body does not run when `pipeline` calls it.
 */
export function isCalledByLastStage(trace: Error): boolean {
  const [_next, _caller, callerOfCaller] = trace.stack?.match(/^\s+at .*/gm) ?? [];
  return callerOfCaller?.includes("pipelineImpl") ?? false;
}
