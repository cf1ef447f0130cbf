import process from "node:process";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

/** Returns the retained heap and external memory after garbage collection, in bytes. */
export async function heldBytes(): Promise<number> {
  collect ??= findCollect();
  // Collect twice, one event loop turn apart: a dereferenced WeakRef stays alive until the end of the turn, and
  // finalizers run after it.
  for (let i = 0; i < 2; i++) {
    await new Promise((resolve) => setImmediate(resolve));
    collect();
  }
  return usedBytes();
}

/** Like `heldBytes`, without waiting for weak references. A simulation cannot wait for the real event loop. */
export function heldBytesNow(): number {
  collect ??= findCollect();
  // Only the second collection waits until the first has freed its buffers.
  collect();
  collect();
  return usedBytes();
}

function usedBytes(): number {
  const { heapUsed, external } = process.memoryUsage();
  return heapUsed + external;
}

let collect: (() => void) | undefined;

/** Returns a function that forces a full collection. Node can enable this at runtime, without a command-line flag. */
function findCollect(): () => void {
  const globals = globalThis as { gc?: () => void; Bun?: { gc(full: boolean): void } };
  if (globals.Bun) {
    return () => globals.Bun?.gc(true);
  }
  if (globals.gc) {
    return globals.gc;
  }
  setFlagsFromString("--expose-gc");
  return runInNewContext("gc") as () => void;
}
