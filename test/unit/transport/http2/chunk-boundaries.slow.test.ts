import { expect, test } from "vitest";
import { join, summarizeFrame } from "../../../support/http2-frames.ts";
import { seeded } from "../../../support/random.ts";
import { conversation, cut, mutated } from "./conversation.ts";
import { harness } from "./harness.ts";

/** Returns everything that a connection emits and sends after receiving these chunks. */
function replay(chunks: Iterable<Uint8Array>): unknown {
  const { connection, call, frames, events } = harness({}, false);
  const calls = [call(), call(new Uint8Array(100_000)), call(new Uint8Array(10), { more: true }), call()];
  let bytes = 0;
  for (const chunk of chunks) {
    bytes += chunk.length;
    connection.receive(chunk);
  }
  const load = connection.streamCount();
  connection.handleClose();
  const received = calls.map((testCall) => [...join(...testCall.received)]);
  return {
    bytes,
    load,
    received,
    told: events,
    sent: frames().map(summarizeFrame),
    events: calls.map(({ events }) => events),
  };
}

const good = Array.from({ length: 40 }, (_, i) => conversation(seeded(i), 4));
const bad = good.map((frames, i) => mutated(seeded(1_000 + i), frames));

test.each([
  ["valid", good],
  ["invalid", bad],
])("handles %s input identically regardless of chunk boundaries", (_, conversations) => {
  conversations.forEach((frames, i) => {
    const bytes = join(...frames);
    const expected = replay(frames.length === 0 ? [] : [bytes]);
    expect(replay(Array.from(bytes, (byte) => Uint8Array.of(byte)))).toEqual(expected);
    for (let seed = 0; seed < 5; seed++) {
      expect(replay(cut(seeded(i * 100 + seed), bytes))).toEqual(expected);
    }
  });
});

test("produces the same result when the input is split at any offset", () => {
  const bytes = join(...conversation(seeded(7), 4));
  const expected = replay([bytes]);
  for (let at = 0; at <= bytes.length; at++) {
    expect(replay([bytes.slice(0, at), bytes.slice(at)])).toEqual(expected);
  }
});

test("completes every stream if the input is valid", () => {
  good.forEach((frames, i) => {
    const { load, told: events, sent } = replay([join(...frames)]) as { load: number; told: string[]; sent: string[] };
    expect(load, `conversation ${i}`).toBe(0);
    expect(events.at(-1), `conversation ${i}`).toMatch(/^end (Error|)$/);
    expect(sent.some((text) => text.startsWith("GOAWAY"))).toBe(false);
  });
});
