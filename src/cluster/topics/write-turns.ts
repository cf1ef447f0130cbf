// A broker with several threads can write concurrent messages to its log out of order, and a reader that comes later
// then stops at them for good. Dead letters and replays are read later, so each client sends them one at a time.

import { DanubeError, isDanubeError } from "../../errors.ts";
import { createKeyedLock } from "../../lib/keyed-lock.ts";
import { now } from "../../lib/time.ts";

/** The sends that are running or waiting for one topic or partition. */
interface Line {
  size: number;
  /** Number of transient failures since a send last ended in another way. */
  failures: number;
  /** The latest of those failures, once they show an outage, and the time at which its send started. */
  outage?: { readonly error: DanubeError; readonly startedAt: number } | undefined;
}

/** One failure may be the fault of its message. */
const outageAfterFailures = 2;

/**
 * Calls `send` when the earlier sends to the topic or partition `name` have ended, so that its timeout excludes the
 * wait. If `signal` aborts, calls it immediately, and `send` must then reject.
 */
export type WriteTurns = <T>(name: string, send: () => Promise<T>, signal?: AbortSignal) => Promise<T>;

const turnsByClient = new WeakMap<object, WriteTurns>();

/** @param client The cluster of a client, which in a Worker belongs to one request, or the calls of an admin client. */
export function writeTurnsOf(client: object): WriteTurns {
  const turns = turnsByClient.get(client) ?? createWriteTurns();
  turnsByClient.set(client, turns);
  return turns;
}

function createWriteTurns(): WriteTurns {
  const lock = createKeyedLock();
  const lines = new Map<string, Line>();
  return async (name, send, signal) => {
    const queuedAt = now();
    const line = lines.get(name) ?? { size: 0, failures: 0 };
    lines.set(name, line);
    line.size++;
    try {
      return await lock(name, signal, () => takeTurn(name, line, queuedAt, send));
    } finally {
      if (--line.size === 0) {
        lines.delete(name);
      }
    }
  };
}

async function takeTurn<T>(name: string, line: Line, queuedAt: number, send: () => Promise<T>): Promise<T> {
  // In an outage, each message would otherwise add a whole timeout to the wait of those behind it.
  if (line.outage && queuedAt <= line.outage.startedAt) {
    const { error } = line.outage;
    const message = `the message was not sent, because earlier ones to ${name} have failed: ${error.message}`;
    throw new DanubeError(error.code, message, { cause: error, retryable: true, outcome: "not-sent" });
  }
  const startedAt = now();
  const { failures } = line;
  line.failures = 0;
  line.outage = undefined;
  try {
    return await send();
  } catch (error) {
    if (isDanubeError(error) && error.retryable) {
      line.failures = failures + 1;
      line.outage = line.failures >= outageAfterFailures ? { error, startedAt } : undefined;
    }
    throw error;
  }
}
