// Run directly by each runtime, against test/runtimes/controlled-brokers.ts. Checks that a closed client leaves nothing
// open, whatever it was doing. On Deno, the sanitizers of `deno test` check this too. Prints TAP.
import { channel } from "node:diagnostics_channel";
import type { Socket } from "node:net";
import process from "node:process";
import type { TestContext } from "./handle-cases.ts";
import { cases, command } from "./handle-cases.ts";

// Installed before the cases load the library, so that unreferenced timers are counted too.
const timers = watchTimers();
const sockets = new Set<Socket>();
// Only Node publishes to this channel.
channel("net.client.socket").subscribe((message) => sockets.add((message as { socket: Socket }).socket));
const problems: unknown[] = [];
const recordProblem = (problem: unknown) => problems.push(problem);
process.on("unhandledRejection", recordProblem);
process.on("uncaughtException", recordProblem);

/** The client releases its resources immediately. */
const releaseTimeoutMs = 500;
/** On a busy machine, brokers may take longer to notice a closed connection. */
const brokerTimeoutMs = 10_000;

/** Lists the client's open resources and any uncaught errors. */
function listOpenHandles(): string[] {
  const resources = process.getActiveResourcesInfo?.() ?? [];
  return [
    ...[...timers.values()].map((location) => `a timer set ${location}`),
    ...[...sockets].filter(({ closed }) => !closed).map(() => "a socket"),
    // Filtered, because stdout is an active resource too.
    ...resources.filter((name) => /Timeout|TCP|TLS|HTTP/.test(name)),
    ...problems.splice(0).map((problem) => `uncaught error: ${String((problem as Error)?.stack ?? problem)}`),
  ];
}

async function check(fn: (context: TestContext) => Promise<void>): Promise<void> {
  await fn({ runtime: "Deno" in globalThis ? "deno" : "Bun" in globalThis ? "bun" : "node" });
  await waitUntilReleased(releaseTimeoutMs, listOpenHandles);
  await waitUntilReleased(brokerTimeoutMs, async () => {
    const connections = await command("connections");
    return connections === "0" ? [] : [`${connections} open connections at the brokers`];
  });
}

/** Throws if `listHandles` still returns entries after `withinMs`. */
async function waitUntilReleased(withinMs: number, listHandles: () => string[] | Promise<string[]>): Promise<void> {
  const until = Date.now() + withinMs;
  let found = await listHandles();
  while (found.length > 0 && Date.now() < until) {
    await new Promise((resolve) => setImmediate(resolve));
    found = await listHandles();
  }
  if (found.length > 0) {
    throw new Error(`leaked: ${found.join("\n")}`);
  }
}

/** Tracks the active timers and where each was created. */
function watchTimers(): Map<unknown, string> {
  const set = new Map<unknown, string>();
  for (const [start, end, repeats] of [
    ["setTimeout", "clearTimeout", false],
    ["setInterval", "clearInterval", true],
  ] as const) {
    const { [start]: begin, [end]: stop } = globalThis;
    const trackedTimer = (fn: (...args: unknown[]) => void, ...rest: unknown[]) => {
      const run = (...args: unknown[]) => {
        if (!repeats) {
          set.delete(timer);
        }
        fn(...args);
      };
      const timer: unknown = (begin as (...all: unknown[]) => unknown)(run, ...rest);
      set.set(timer, new Error().stack?.split("\n").slice(2, 5).join(" ") ?? "somewhere");
      return timer;
    };
    const unwatched = (timer: never) => {
      set.delete(timer);
      stop(timer);
    };
    Object.assign(globalThis, { [start]: trackedTimer, [end]: unwatched });
  }
  return set;
}

interface DenoTest {
  test(options: Record<string, unknown>): void;
}
const { Deno } = globalThis as unknown as { Deno?: DenoTest };
const entries = Object.entries(cases);

if (Deno) {
  for (const [name, fn] of entries) {
    const sanitize = { sanitizeOps: true, sanitizeResources: true, sanitizeExit: true };
    Deno.test({ name, ...sanitize, fn: () => check(fn) });
  }
} else {
  for (const [i, [name, fn]] of entries.entries()) {
    const failure = await check(fn).then(
      () => undefined,
      (error: Error) => error,
    );
    console.log(`${failure ? "not ok" : "ok"} ${i + 1} - ${name}`);
    if (failure) {
      console.log(String(failure.stack));
      process.exitCode = 1;
    }
  }
  console.log(`1..${entries.length}`);
}
