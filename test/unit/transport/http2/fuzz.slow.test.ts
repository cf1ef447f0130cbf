import { expect, test } from "vitest";
import { join } from "../../../support/http2-frames.ts";
import { type Random, seeded } from "../../../support/random.ts";
import { conversation, cut, mutated } from "./conversation.ts";
import { type Call, type Harness, harness } from "./harness.ts";

// H2_FUZZ sets the number of inputs, and H2_FUZZ_SEED the first seed.
const rounds = Number(process.env["H2_FUZZ"] ?? 10_000);
const firstSeed = Number(process.env["H2_FUZZ_SEED"] ?? 0);

/** Starts random calls. `act` performs a random caller action between received chunks. */
function callers(random: Random, { call, connection, socket, clock }: Harness) {
  const bodies = [undefined, new Uint8Array(0), new Uint8Array(10), new Uint8Array(3_000), new Uint8Array(150_000)];
  const calls = Array.from({ length: 1 + random.below(5) }, () => {
    const more = random.below(3) === 0;
    return { ...{ more, canceled: false }, it: call(random.pick(bodies), { more, consume: random.below(3) > 0 }) };
  });
  return {
    calls,
    act(): void {
      const testCall = random.pick(calls);
      random.pick([
        () => connection.write(testCall.it.stream, new Uint8Array(random.below(3_000)), random.below(3) === 0),
        () => connection.write(testCall.it.stream, undefined, true),
        () => connection.consume(testCall.it.stream, 100),
        () => connection.ping(),
        () => connection.handleDrain(),
        () => (socket.isWritable = !socket.isWritable),
        () => (clock.ms += random.below(100)),
        () => calls.push({ more: false, canceled: false, it: call(random.pick(bodies)) }),
        () => {
          testCall.canceled = true;
          connection.cancel(testCall.it.stream);
        },
      ])();
    },
  };
}

/** Checks that a call ended exactly once (at most once if canceled) and had no events afterwards. */
function checkEnd({ events, stream }: Call, canceled: boolean): void {
  const endEvents = events.filter((text) => text.startsWith("failed ") || text.endsWith(" end"));
  if (canceled ? endEvents.length > 1 : endEvents.length !== 1) {
    throw new Error(`a call ended ${endEvents.length} times: ${events.join("; ")}`);
  }
  const after = events.slice(events.indexOf(endEvents[0] ?? "") + 1);
  if (endEvents.length > 0 && after.length > 0) {
    throw new Error(`a call had events after it ended: ${after.join("; ")}`);
  }
  if (!stream.done) {
    throw new Error("the stream is still open");
  }
}

/** Runs one random input against a connection. */
function run(seed: number): { ended: boolean; answers: number } {
  const random = seeded(seed);
  const all = harness({ streamWindow: random.pick([2_048, 1 << 20]) }, false);
  const { calls, act } = callers(random, all);
  const frames = conversation(random, calls.length);
  let budget = 20;
  for (const chunk of cut(random, join(...(random.below(20) === 0 ? frames : mutated(random, frames))))) {
    all.connection.receive(chunk);
    if (budget > 0 && random.below(4) === 0) {
      budget--;
      act();
      all.frames();
    }
  }
  const ended = all.events.some((text) => text.startsWith("end"));
  all.connection.handleClose();
  all.connection.handleDrain();
  all.frames();
  expect(all.connection.streamCount()).toBe(0);
  expect(all.events.filter((text) => text.startsWith("end"))).toHaveLength(1);
  expect(all.socket.ended).toBe(1);
  for (const { it, canceled } of calls) {
    checkEnd(it, canceled);
  }
  return { ended, answers: calls.filter(({ it }) => it.events.at(-1)?.endsWith(" end")).length };
}

test(`ends every call exactly once and never throws for ${rounds} fuzzed inputs`, {
  timeout: 300_000 + rounds * 10,
}, () => {
  let responseCount = 0;
  let protocolErrorCount = 0;
  for (let seed = firstSeed; seed < firstSeed + rounds; seed++) {
    try {
      const outcome = run(seed);
      responseCount += outcome.answers;
      protocolErrorCount += outcome.ended ? 1 : 0;
    } catch (error) {
      throw new Error(`seed ${seed}: ${(error as Error).message}`, { cause: error });
    }
  }
  // The run is meaningful only if enough inputs are accepted and enough are rejected.
  expect(responseCount / rounds).toBeGreaterThan(0.3);
  expect(protocolErrorCount / rounds).toBeGreaterThan(0.2);
});
