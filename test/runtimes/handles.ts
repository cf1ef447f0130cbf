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
const note = (problem: unknown) => problems.push(problem);
process.on("unhandledRejection", note);
process.on("uncaughtException", note);

/** The client releases its resources immediately. */
const patienceMs = 500;
/** On a busy machine, brokers may take longer to notice a closed connection. */
const brokersPatienceMs = 10_000;

/** Lists the client's open resources and any uncaught errors. */
function left(): string[] {
  const resources = process.getActiveResourcesInfo?.() ?? [];
  return [
    ...[...timers.values()].map((where) => `a timer set ${where}`),
    ...[...sockets].filter(({ closed }) => !closed).map(() => "a socket"),
    // Filtered, because stdout is an active resource too.
    ...resources.filter((name) => /Timeout|TCP|TLS|HTTP/.test(name)),
    ...problems.splice(0).map((problem) => `uncaught error: ${String((problem as Error)?.stack ?? problem)}`),
  ];
}

async function check(work: (context: TestContext) => Promise<void>): Promise<void> {
  await work({ runtime: "Deno" in globalThis ? "deno" : "Bun" in globalThis ? "bun" : "node" });
  await gone(patienceMs, left);
  await gone(brokersPatienceMs, async () => {
    const connections = await command("connections");
    return connections === "0" ? [] : [`${connections} open connections at the brokers`];
  });
}

/** Throws if `look` still returns entries after `withinMs`. */
async function gone(withinMs: number, look: () => string[] | Promise<string[]>): Promise<void> {
  const until = Date.now() + withinMs;
  let found = await look();
  while (found.length > 0 && Date.now() < until) {
    await new Promise((resolve) => setImmediate(resolve));
    found = await look();
  }
  if (found.length > 0) {
    throw new Error(`leaked: ${found.join("\n")}`);
  }
}

/** Tracks the active timers and where each was created. */
function watchTimers(): Map<unknown, string> {
  const set = new Map<unknown, string>();
  for (const [start, end, again] of [
    ["setTimeout", "clearTimeout", false],
    ["setInterval", "clearInterval", true],
  ] as const) {
    const { [start]: begin, [end]: stop } = globalThis;
    const watched = (work: (...args: unknown[]) => void, ...rest: unknown[]) => {
      const run = (...args: unknown[]) => {
        if (!again) {
          set.delete(timer);
        }
        work(...args);
      };
      const timer: unknown = (begin as (...all: unknown[]) => unknown)(run, ...rest);
      set.set(timer, new Error().stack?.split("\n").slice(2, 5).join(" ") ?? "somewhere");
      return timer;
    };
    const unwatched = (timer: never) => {
      set.delete(timer);
      stop(timer);
    };
    Object.assign(globalThis, { [start]: watched, [end]: unwatched });
  }
  return set;
}

interface DenoTest {
  test(options: Record<string, unknown>): void;
}
const { Deno } = globalThis as unknown as { Deno?: DenoTest };
const entries = Object.entries(cases);

if (Deno) {
  for (const [name, work] of entries) {
    const sanitize = { sanitizeOps: true, sanitizeResources: true, sanitizeExit: true };
    Deno.test({ name, ...sanitize, fn: () => check(work) });
  }
} else {
  for (const [i, [name, work]] of entries.entries()) {
    const wrong = await check(work).then(
      () => undefined,
      (error: Error) => error,
    );
    console.log(`${wrong ? "not ok" : "ok"} ${i + 1} - ${name}`);
    if (wrong) {
      console.log(String(wrong.stack));
      process.exitCode = 1;
    }
  }
  console.log(`1..${entries.length}`);
}
