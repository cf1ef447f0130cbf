const { Deno } = globalThis as { Deno?: { unrefTimer?(id: number): void } };

/** Lets the process exit while this timer is pending. In browsers and Workers, timers never keep anything alive. */
export function unrefTimer(timer: number | { unref?(): unknown }): void {
  if (typeof timer === "number") {
    // Deno before 2.8 returns timer IDs, as browsers do.
    Deno?.unrefTimer?.(timer);
  } else {
    timer.unref?.();
  }
}
