import { expect, test } from "vitest";
import {
  DATA,
  goaway,
  HEADERS,
  responseFrames,
  SETTINGS,
  settings,
  settingsAck,
  windowUpdate,
} from "../../../support/http2-frames.ts";
import { type Harness, harness } from "./harness.ts";

const KiB = 1_024;
const flow = {};

/** Creates a connection whose peer's flow control is not the limit, unless `entries` says so. */
function open(...entries: [id: number, value: number][]): Harness {
  const peer = harness();
  peer.feed(settings([4, 1 << 24], ...entries), windowUpdate(0, 1 << 28));
  peer.frames();
  return peer;
}

/** Summarizes the frames sent since the last call. */
function sent({ frames }: Harness) {
  const all = frames();
  const data = all.filter(({ type }) => type === DATA);
  return {
    started: all.filter(({ type }) => type === HEADERS).map(({ id }) => id),
    order: data.map(({ id }) => id),
    bytes: data.reduce((sum, { payload }) => sum + payload.length, 0),
    acks: all.filter(({ type, flags }) => type === SETTINGS && flags === 0).map(() => settingsAck),
  };
}

test("sends one window of a paced request, and more as the peer reads it", () => {
  const peer = open();
  peer.call(new Uint8Array(4_096 * KiB), { flow });
  const first = sent(peer);
  expect(first.bytes).toBe(64 * KiB);
  peer.wait(250);
  peer.feed(...first.acks);
  // The marker confirmed 32 KiB in 250 ms. The window is what that rate carries in 1.5 s, and 32 KiB are in flight.
  expect(sent(peer).bytes / KiB).toBe(160);
});

test("shrinks the window when the peer reads more slowly", () => {
  const peer = open();
  peer.call(new Uint8Array(4_096 * KiB), { flow });
  peer.feed(...sent(peer).acks);
  const fast = sent(peer);
  expect(fast.bytes).toBe(480 * KiB);
  peer.clock.ms += 4_000;
  peer.feed(...fast.acks);
  expect(sent(peer).bytes).toBe(0);
});

test("keeps one marker in flight, because a peer may merge their acknowledgements", () => {
  const peer = open();
  peer.call(new Uint8Array(4_096 * KiB), { flow });
  peer.connection.mark();
  expect(sent(peer).acks).toHaveLength(1);
  peer.feed(settingsAck);
  expect(sent(peer).acks).toHaveLength(1);
});

test("sends the rest of a request if its marker is not acknowledged", () => {
  const peer = open();
  peer.call(new Uint8Array(300 * KiB), { flow });
  sent(peer);
  for (let ms = 0; ms < 3_750; ms += 250) {
    expect(sent(peer).bytes).toBe(0);
    peer.wait(250);
  }
  expect(sent(peer)).toMatchObject({ bytes: 236 * KiB, acks: [] });
});

test("sends no markers while responses show that the peer keeps up", () => {
  const peer = open();
  for (let id = 1; id < 400; id += 2) {
    peer.call(new Uint8Array(KiB), { flow });
    peer.feed(responseFrames(id));
  }
  expect(sent(peer).acks).toEqual([]);
});

test("sends an unpaced request ahead of the backlog", () => {
  const peer = open();
  peer.call(new Uint8Array(512 * KiB), { flow });
  peer.call(new Uint8Array(KiB), { flow });
  sent(peer);
  peer.call(new Uint8Array(10));
  expect(sent(peer)).toMatchObject({ started: [3], bytes: 10 });
});

test("sends the requests of a flow in order, and lets flows take turns", () => {
  const peer = open();
  peer.call(new Uint8Array(96 * KiB), { flow });
  peer.call(new Uint8Array(4 * KiB), { flow });
  peer.call(new Uint8Array(4 * KiB), { flow: {} });
  const { acks } = sent(peer);
  peer.feed(...acks);
  expect(sent(peer).order).toEqual([1, 3, 1, 5]);
});

test("continues a started request while the stream limit holds back the others", () => {
  const peer = open([3, 1]);
  peer.call(new Uint8Array(100 * KiB), { flow });
  peer.call(new Uint8Array(KiB), { flow: {} });
  peer.feed(...sent(peer).acks);
  expect(sent(peer)).toMatchObject({ started: [], bytes: 36 * KiB });
  expect([peer.connection.streamCount(), peer.connection.queuedCount()]).toEqual([2, 1]);
  peer.feed(responseFrames(1));
  expect(sent(peer)).toMatchObject({ started: [3], bytes: KiB });
});

test("does not let a stream that the peer does not read block its flow", () => {
  const peer = open([4, 8 * KiB]);
  peer.call(new Uint8Array(10 * KiB), { flow });
  peer.call(new Uint8Array(KiB), { flow });
  expect(sent(peer)).toMatchObject({ started: [1, 3], bytes: 9 * KiB });
  peer.feed(windowUpdate(1, 8 * KiB));
  expect(sent(peer)).toMatchObject({ order: [1], bytes: 2 * KiB });
});

test("never sends the rest of a canceled request, or a canceled request that has not started", () => {
  const peer = open();
  const calls = [100, 1, 2].map((size) => peer.call(new Uint8Array(size * KiB), { flow }));
  const { acks } = sent(peer);
  for (const { stream } of calls.slice(0, 2)) {
    peer.connection.cancel(stream);
  }
  peer.feed(...acks);
  expect(sent(peer)).toMatchObject({ started: [3], bytes: 2 * KiB });
  expect(peer.connection.streamCount()).toBe(1);
});

test.each([
  ["GOAWAY", (peer: Harness) => peer.feed(goaway(1))],
  ["a lost connection", (peer: Harness) => peer.connection.handleClose()],
])("reports a request that has not started as refused after %s", (_, end) => {
  const peer = open();
  peer.call(new Uint8Array(100 * KiB), { flow });
  const queued = peer.call(new Uint8Array(KiB), { flow });
  end(peer);
  expect(queued.failure?.kind).toBe("refused");
  expect(sent(peer).started).not.toContain(3);
});
