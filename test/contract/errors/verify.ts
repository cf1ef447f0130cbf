import { Code } from "@connectrpc/connect";
import { DanubeError } from "@danube-messaging/client";
import type { Attempt, ErrorRow, Rpc } from "./row.ts";
import { startStopwatch } from "./stopwatch.ts";
import { statusName, type Wire } from "./wire.ts";

/** The result of running a row for one RPC. */
export interface Outcome {
  /** The response that the row describes, with names and numbers replaced by `…`. */
  response: string | undefined;
  /** How the result differs from the row. Omitted if it matches. */
  differs?: string;
}

/** Limits on failed calls and on other calls such as lookups, per recovery kind, including a margin for setup. */
const maxFailed = { none: 4, few: 14, time: 60 } as const;
const maxFinding = { none: 20, few: 20, time: 90 } as const;
/** A refused Ack is retried with a backoff for the 20 s of `close()`: 14 times, each with a renewed token too. */
const maxRefusedAcks = 30;
/** The open subscription makes about one other call per second meanwhile. */
const maxCallsDuringClose = 20;
/** How far a call may exceed its timeout. */
const slackMs = 2_000;

/** Formats a response for the records. Numbers differ between runs, and the text of CANCELED between runtimes. */
export function describeResponse({ status, message }: Pick<ErrorRow, "status" | "message">): string {
  const text = status === Code.Canceled ? "" : message.replace(/\b\d+\b/g, "…").replace(/\s+/g, " ");
  return `${statusName(status)} ${text}`.trim();
}

/** Whether `message` fits `template`, in which `…` stands for any text. */
export function matches(template: string, message: string): boolean {
  const pattern = template
    .split("…")
    .map((part) => part.replace(/[.*+?^${}()|[\]\\]/g, "\\$&"))
    .join("[\\s\\S]*");
  return new RegExp(`^${pattern}$`).test(message);
}

/** Waits for the call to settle and compares the result with the row. */
export async function evaluateAttempt(
  row: ErrorRow,
  rpc: Rpc,
  wire: Wire,
  attempt: Attempt,
  limitMs: number,
  anonymous: (message: string) => string,
): Promise<Outcome> {
  const stop = startStopwatch();
  const error = await attempt.result.then(
    () => undefined,
    (reason: unknown) => reason,
  );
  const tookMs = stop();
  const arrived = attempt.sent && (await attempt.sent.arrivals.count(attempt.sent.text, error === undefined));
  const seen = wire.calls(rpc).filter(({ status, message }) => status === row.status && matches(row.message, message));
  const failed = wire.calls(rpc).filter(({ status }) => status !== 0).length;
  // The preparation's lookups are not counted, because their number depends on how fast a cluster assigns a topic.
  const reactions = seen[0] ? wire.calls().slice(wire.calls().indexOf(seen[0])) : [];
  const finding = reactions.filter((call) => call.rpc !== "SendMessage" && call.rpc !== rpc).length;
  const { calls = 1 } = attempt;
  // The responses that other RPCs get too come from the checks in front of the subscription.
  const isRefusedAck = rpc === "Ack" && row.rpcs.length > 1 && row.recovery !== "time";
  const failureLimit = isRefusedAck ? maxRefusedAcks : maxFailed[row.recovery];
  const findingLimit = maxFinding[row.recovery] + (isRefusedAck ? maxCallsDuringClose : 0);
  const problems = [
    seen.length === 0 ? `expected response not seen; received ${summary(wire, rpc, anonymous)}` : undefined,
    findResultProblem(row, rpc, attempt, error),
    arrived === undefined ? undefined : findArrivalProblem(row, error, arrived),
    tookMs > limitMs + slackMs ? `the call took ${tookMs} ms` : undefined,
    failed > failureLimit * calls || finding > findingLimit * calls
      ? `too many calls: ${failed} failed calls and ${finding} lookups or other calls`
      : undefined,
  ].filter((problem) => problem !== undefined);
  return {
    response: seen[0] && describeResponse({ status: seen[0].status, message: anonymous(seen[0].message) }),
    ...(problems.length > 0 && { differs: problems.join("; ") }),
  };
}

function findResultProblem(row: ErrorRow, rpc: Rpc, { passes }: Attempt, error: unknown): string | undefined {
  if (row.error === undefined || passes) {
    return error === undefined ? undefined : `expected success, received ${describe(error)}`;
  }
  if (!(error instanceof DanubeError)) {
    return error === undefined ? "expected a rejection" : `expected a DanubeError, received ${String(error)}`;
  }
  const { code } = row.error;
  // Only send errors have an outcome.
  const outcome = error.outcome === undefined && rpc !== "SendMessage" ? undefined : row.error.outcome;
  const cause = error.cause instanceof DanubeError ? error.cause : undefined;
  const isWithinDeadline = row.recovery !== "time" || error.code !== "TIMEOUT";
  const actualCode = isWithinDeadline ? error.code : cause?.code;
  // The timeout may expire while a retry is in flight.
  const sameOutcome = error.outcome === outcome || (!isWithinDeadline && error.outcome === "unknown");
  if (actualCode !== code || !sameOutcome || error.retryable !== (row.recovery !== "none")) {
    const expected = [code, outcome, row.recovery === "none" ? "not retryable" : "retryable"]
      .filter(Boolean)
      .join(", ");
    return `expected ${expected}; received ${describe(error)}`;
  }
  return undefined;
}

/** An acknowledged message must arrive exactly once, and a rejected one never, unless an outcome was unknown. */
function findArrivalProblem({ error }: ErrorRow, rejection: unknown, arrived: number): string | undefined {
  const unknown = [error?.outcome, (rejection as Partial<DanubeError> | undefined)?.outcome].includes("unknown");
  const minCopies = rejection === undefined ? 1 : 0;
  const maxCopies = unknown ? Number.POSITIVE_INFINITY : minCopies;
  return arrived >= minCopies && arrived <= maxCopies ? undefined : `the message arrived ${arrived} times`;
}

function describe(error: unknown): string {
  if (!(error instanceof DanubeError)) {
    return String(error);
  }
  const cause = error.code === "TIMEOUT" && error.cause instanceof DanubeError ? ` (${error.cause.code})` : "";
  return `${error.code}${cause}${error.outcome === undefined ? "" : `, ${error.outcome}`}${error.retryable ? ", retryable" : ""}: ${error.message}`;
}

function summary(wire: Wire, rpc: Rpc, anonymous: (message: string) => string): string {
  const texts = wire.calls(rpc).map(({ status, message }) => `${statusName(status)} ${anonymous(message)}`.trim());
  return [...new Set(texts)].slice(0, 5).join(" | ") || "none";
}
