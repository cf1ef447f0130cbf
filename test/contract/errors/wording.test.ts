import { Code } from "@connectrpc/connect";
import { connect, type Danube, DanubeError, type Producer } from "@danube-messaging/client";
import { type EmbeddedBroker, startBroker } from "@danube-messaging/client/testing";
import { describe, expect, test } from "vitest";
import { type CallFixture, calls } from "./calls.ts";
import { allRpcs, type Rpc, registryRpcs } from "./row.ts";
import { errorRows } from "./rows.ts";
import { startStopwatch } from "./stopwatch.ts";
import { filled, randomFrom, rewordings, spellings } from "./wordings.ts";

// For any status code and message, every call must settle within its timeout and with a bounded number of RPCs. Every
// acknowledged message must be stored, and no message may be lost without its send being rejected.

const callMs = 300;
/** Tolerance for a busy machine. */
const lateMs = 3_000;
/** Timeout for calls that are not under test. */
const longTimeoutMs = 20_000;
/** With a backoff that starts at 50 ms, `callMs` allows five attempts, each with its own lookup. */
const maxCalls = 24;
/** These messages are sent in order and share the same deadline. */
const messages = ["first", "second", "third"];

const texts = [...new Set(errorRows.map(({ message }) => filled(message)))];
/** Returns the real broker messages for this RPC and code, or all known messages if there are none. */
function textsOf(rpc: Rpc, code: Code): string[] {
  const matchingRows = errorRows.filter(({ rpcs, status }) => rpcs.includes(rpc) && status === code);
  return matchingRows.length > 0 ? matchingRows.map(({ message }) => filled(message)) : texts;
}

const codes = Object.values(Code).filter((code): code is Code => typeof code === "number");
const others: readonly Rpc[] = ["SendMessage", "CreateProducer", "Subscribe", "ReceiveMessages"];
const tested = allRpcs.filter((rpc) => others.includes(rpc) || isRegistry(rpc));

function isRegistry(rpc: Rpc): boolean {
  return (registryRpcs as readonly string[]).includes(rpc);
}

const unlimitedTimes = 1_000_000;

/** Picks deterministic messages for an RPC and code, to be returned either permanently or once. */
function errorVariants(rpc: Rpc, code: Code): { text: string; times: number }[] {
  const random = randomFrom(allRpcs.indexOf(rpc) * 100 + code);
  const pick = <T>(list: readonly T[]) => list[Math.floor(random() * list.length)] as T;
  return [
    { text: pick(spellings(pick(textsOf(rpc, code)))), times: unlimitedTimes },
    { text: pick(rewordings(pick(textsOf(rpc, code)))), times: unlimitedTimes },
    { text: pick(rewordings(pick(texts))), times: unlimitedTimes },
    { text: pick([spellings, rewordings].flatMap((vary) => vary(pick(textsOf(rpc, code))))), times: 1 },
  ];
}

describe.concurrent.each(tested)("%s with reworded broker errors", (rpc) => {
  test.each(codes.map((code) => ({ code, name: Code[code] })))(
    "a pending call settles within its timeout when the broker returns status $name",
    async ({ code }) => {
      for (const { text, times } of errorVariants(rpc, code)) {
        await using broker = await startBroker();
        await using danube = connect({
          brokers: broker.urls,
          sendTimeoutMs: callMs,
          createTimeoutMs: callMs,
          onEvent: () => {},
        });
        const injected = { rpc, code, text, times };
        const attempt = rpc === "SendMessage" ? sendAll : callOnce;
        expect({ ...injected, complaint: await attempt(broker, danube, injected) }).toEqual({
          ...injected,
          complaint: undefined,
        });
      }
    },
  );
});

interface InjectedError {
  rpc: Rpc;
  code: Code;
  text: string;
  times: number;
}

async function sendAll(broker: EmbeddedBroker, danube: Danube, injected: InjectedError): Promise<string | undefined> {
  const topic = "/default/words";
  const producer: Producer = await danube.createProducer({
    topic,
    dispatch: "reliable",
    createTimeoutMs: longTimeoutMs,
  });
  const before = callsOf(broker);
  const end = broker.fault({ rpc: injected.rpc, code: injected.code, message: injected.text, times: injected.times });
  const stop = startStopwatch();
  const results = await Promise.allSettled(messages.map((text) => producer.send(text)));
  const tookMs = stop();
  const callCount = callsOf(broker) - before;
  end();
  const storedTexts = broker.messages(topic).map(({ text }) => text);
  await retryUntilSuccess(() => producer.send("after", { timeoutMs: longTimeoutMs }));
  return (
    findProblem(tookMs, callCount) ??
    results.map((result, i) => describeOutcome(result, messages[i] as string, storedTexts)).find(Boolean)
  );
}

/** An acknowledged message must be stored once. A rejected one must not be stored, unless its outcome is unknown. */
function describeOutcome(
  result: PromiseSettledResult<unknown>,
  text: string,
  storedTexts: string[],
): string | undefined {
  const count = storedTexts.filter((candidate) => candidate === text).length;
  if (result.status === "fulfilled") {
    return count === 1 ? undefined : `${text} was acknowledged but stored ${count} times`;
  }
  const error: unknown = result.reason;
  if (!(error instanceof DanubeError)) {
    return String(error);
  }
  return count === 0 || error.outcome === "unknown" ? undefined : `${text} was stored despite outcome ${error.outcome}`;
}

async function callOnce(broker: EmbeddedBroker, danube: Danube, injected: InjectedError): Promise<string | undefined> {
  const prepared: CallFixture = { topic: "/default/words", subject: "words", schemaId: 0n };
  const { topic, subject } = prepared;
  await using other = connect({ brokers: broker.urls });
  await other.createProducer({ topic, name: "other" });
  prepared.schemaId = (await other.schemas.register(subject, { type: "string" })).schemaId;
  await other.schemas.configureTopic(topic, { subject, policy: "warn" });
  const before = callsOf(broker);
  const end = broker.fault({ rpc: injected.rpc, code: injected.code, message: injected.text, times: injected.times });
  const stop = startStopwatch();
  const error = await calls[injected.rpc](danube, prepared).then(
    () => undefined,
    (reason: unknown) => reason,
  );
  const tookMs = stop();
  const callCount = callsOf(broker) - before;
  end();
  await retryUntilSuccess(() => calls[injected.rpc](danube, { ...prepared, createTimeoutMs: longTimeoutMs }));
  return (
    findProblem(tookMs, callCount) ?? (error === undefined || error instanceof DanubeError ? undefined : String(error))
  );
}

/** Verifies that the client still works. Retries, because an attempt may time out on a busy machine. */
async function retryUntilSuccess(fn: () => Promise<unknown>): Promise<void> {
  for (const endsAt = Date.now() + longTimeoutMs; ;) {
    try {
      await fn();
      return;
    } catch (error) {
      if (Date.now() > endsAt) {
        throw error;
      }
    }
  }
}

function callsOf(broker: EmbeddedBroker): number {
  return allRpcs.reduce((sum, rpc) => sum + broker.calls(rpc), 0);
}

function findProblem(tookMs: number, callCount: number): string | undefined {
  if (tookMs > callMs + lateMs) {
    return `the call took ${tookMs} ms`;
  }
  return callCount > maxCalls ? `too many calls: ${callCount}` : undefined;
}
