// The signals, health probes, log and exit of a long-running process.

import type { IncomingMessage, ServerResponse } from "node:http";
import process from "node:process";
import { setTimeout } from "node:timers";
import { setTimeout as sleep } from "node:timers/promises";
import type { Danube, DanubeError, DanubeEvent } from "@danube-messaging/client";

/** Runs `main` with a signal that aborts on SIGINT or SIGTERM. Then closes the client, and ends the process. */
export async function runService(danube: Danube, main: (stopping: AbortSignal) => Promise<void>): Promise<void> {
  const stopping = new AbortController();
  for (const name of ["SIGINT", "SIGTERM"]) {
    process.on(name, () => stopping.abort());
  }
  try {
    await main(stopping.signal);
  } catch (error) {
    // A signal during startup cancels the setup, which is not a failure.
    if (!stopping.signal.aborted || (error as DanubeError)?.code !== "CANCELED") {
      logError("the service failed", error);
      process.exitCode = 1;
    }
  } finally {
    await danube.close({ timeoutMs: 5_000 });
    // PM2 or a database connection would keep the process alive. The delay lets the last responses and logs go out.
    setTimeout(() => process.exit(), 1_000).unref();
  }
}

/** Repeats `check` until it passes or `signal` aborts, so that a release with the wrong database never becomes ready. */
export async function waitForDatabase(check: () => Promise<unknown>, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    try {
      await check();
      return;
    } catch (error) {
      logError("waiting for the database", error);
      await sleep(5_000);
    }
  }
}

/** Responds to the readiness probe at /ready, and to the liveness probe at /live. */
export function respondToProbe(danube: Danube, request: IncomingMessage, response: ServerResponse): void {
  const { ready, live, reasons } = danube.health({ stuckAfterMs: 300_000 });
  const isHealthy = request.url === "/live" ? live : ready;
  response.writeHead(isHealthy ? 200 : 503).end(reasons.join("\n"));
}

/** Logs the client's warnings, and the first and the last failure of each message. */
export function logEvent(event: DanubeEvent): void {
  if (event.type === "warning") {
    console.warn(`danube: ${event.code}: ${event.message}`);
  } else if (event.type === "dead-lettered") {
    logError(`dead-lettered ${event.id}`, event.error.cause);
  } else if (event.type === "handler-failed" && event.attempt === 1) {
    // A deploy aborts long jobs, and another replica repeats them.
    if (Object(event.error.cause).name !== "AbortError") logError(`handler-failed ${event.id}`, event.error.cause);
  }
}

/** Logs the stacks of an error and its causes, but no other properties. Those of an HTTP client hold its credentials. */
export function logError(summary: string, error: unknown): void {
  const lines: string[] = [];
  for (let next = error; next !== undefined && lines.length < 5; next = Object(next).cause) {
    const { code, message = String(next), stack = message } = Object(next);
    lines.push(code ? `[${code}] ${stack}` : stack);
  }
  console.error(`${summary}: ${lines.join("\ncaused by ")}`);
}
