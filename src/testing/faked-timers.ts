import { clearInterval, setInterval } from "../lib/time.ts";
import { unrefTimer } from "../lib/unref-timer.ts";

const everyMs = 500;
let told = false;

/**
 * The client and the brokers go by the real timers, whatever a test has put in their place. But the connections of Deno and Bun wait for
 * the global `setImmediate`: where that is faked they stand still, and this tells why. Gives a function that ends it.
 */
export function watchTimers(): () => void {
  const runtime = ["Deno", "Bun"].find((name) => name in globalThis);
  if (!runtime) {
    return () => {};
  }
  const timer = setInterval(() => {
    if (!told && "clock" in Object(globalThis.setImmediate)) {
      told = true;
      console.warn(
        `danube: setImmediate is faked, and connections stand still on ${runtime} without it. Name what to fake, for example vi.useFakeTimers({ toFake: ["setTimeout", "setInterval", "Date"] })`,
      );
    }
  }, everyMs);
  // Tests that forget to close their broker end all the same.
  unrefTimer(timer);
  return () => clearInterval(timer);
}
