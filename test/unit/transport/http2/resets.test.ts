import { describe, expect, test } from "vitest";
import {
  goaway,
  headers,
  ok,
  RST_STREAM,
  responseFrames,
  rst,
  SETTINGS,
  settings,
  settingsAck,
} from "../../../support/http2-frames.ts";
import { type Call, type Harness, harness } from "./harness.ts";

/**
 * Returns the streams that were reset, and the number of SETTINGS frames sent to confirm that the peer read the resets.
 */
function resetsOf({ frames }: Harness): { reset: number[]; asked: number } {
  const sent = frames();
  return {
    reset: sent.filter(({ type }) => type === RST_STREAM).map(({ id }) => id),
    asked: sent.filter(({ type }) => type === SETTINGS).length,
  };
}

function begin(greeted = true) {
  const peer = harness({}, greeted);
  const call = (n: number) => Array.from({ length: n }, () => peer.call(Uint8Array.of(1)));
  const cancel = (calls: Call[]) => calls.forEach(({ stream }) => void peer.connection.cancel(stream));
  return { ...peer, call, cancel, resets: () => resetsOf(peer) };
}

const idsOf = (calls: Call[]) => calls.map(({ stream }) => stream.id);

describe("canceled calls", () => {
  test("resets streams immediately if only a few calls are canceled", () => {
    const { call, cancel, resets } = begin();
    const calls = call(15);
    cancel(calls);
    expect(resets()).toEqual({ reset: idsOf(calls), asked: 0 });
  });

  test("sends pending resets once the peer responds on a newer stream", () => {
    const { call, cancel, resets, feed } = begin();
    const calls = call(41);
    cancel(calls.slice(0, 40));
    expect(resets().reset).toHaveLength(16);
    feed(responseFrames(81));
    expect(resets().reset).toEqual(idsOf(calls).slice(16, 40));
  });

  test("resets open response streams immediately, because the peer has accepted them", () => {
    const { call, cancel, resets, feed } = begin();
    const calls = call(64);
    feed(...idsOf(calls).map((id) => headers(id, ok)));
    cancel(calls);
    expect(resets()).toEqual({ reset: idsOf(calls), asked: 0 });
  });

  test("resets canceled streams in batches of 16", () => {
    const { call, cancel, resets, feed, wait, connection } = begin();
    const calls = call(40);
    cancel(calls);
    expect(connection.streamCount()).toBe(0);
    const first = resets();
    expect([first.reset.length, first.asked]).toEqual([16, 1]);
    wait(9_000);
    expect(resets()).toEqual({ reset: [], asked: 0 });
    feed(settingsAck);
    wait(999);
    expect(resets()).toEqual({ reset: [], asked: 0 });
    wait(1_000);
    const second = resets();
    expect([second.reset.length, second.asked]).toEqual([16, 1]);
    feed(settingsAck);
    wait(1_000);
    wait(1_000);
    const third = resets();
    expect([...first.reset, ...second.reset, ...third.reset]).toEqual(idsOf(calls));
  });

  test("does not send the next batch of resets after an unrelated SETTINGS ack", () => {
    const { call, cancel, resets, feed, wait } = begin(false);
    cancel(call(40));
    expect(resets().reset).toHaveLength(16);
    feed(settings(), settingsAck);
    wait(2_000);
    expect(resets().reset).toHaveLength(0);
    feed(settingsAck);
    wait(1_000);
    expect(resets().reset).toHaveLength(16);
  });

  test("sends the next batch of resets after 11 s if the marker is not acknowledged", () => {
    const { call, cancel, resets, wait } = begin();
    cancel(call(40));
    resets();
    wait(10_999);
    expect(resets().reset).toHaveLength(0);
    wait(1_000);
    expect(resets()).toMatchObject({ reset: { length: 16 }, asked: 0 });
  });

  test("skips a pending reset if the response arrives first", () => {
    const { call, cancel, resets, feed, wait } = begin();
    const calls = call(40);
    cancel(calls);
    resets();
    feed(...idsOf(calls).map((id) => responseFrames(id)), settingsAck);
    wait(2_000);
    expect(resets().reset).toEqual([]);
    expect(calls.flatMap(({ events }) => events).filter((event) => event !== "drain")).toEqual([]);
  });

  test("limits stream resets to 30 per second after a burst of 200", () => {
    const { call, cancel, resets, feed, wait } = begin();
    const calls = call(1_001);
    feed(responseFrames(2_001));
    resets();
    cancel(calls.slice(0, 1_000));
    expect(resets().reset).toHaveLength(200);
    wait(1_000);
    expect(resets().reset).toHaveLength(30);
    wait(3_600_000);
    expect(resets().reset).toHaveLength(200);
  });

  test("counts streams with a pending reset toward the stream limit", () => {
    const { call, cancel, resets, feed, wait } = begin();
    feed(settings([3, 20]));
    const opened = (calls: Call[]) => calls.filter(({ stream }) => stream.id > 0).length;
    cancel(call(20));
    expect(resets().reset).toHaveLength(16);
    // Four streams have not been reset yet.
    const calls = call(20);
    expect(opened(calls)).toBe(16);
    feed(rst(39, 8));
    expect(opened(calls)).toBe(17);
    feed(settingsAck);
    wait(1_000);
    expect([opened(calls), resets().reset]).toEqual([20, [33, 35, 37]]);
  });

  test("pending resets do not keep a connection open after GOAWAY", () => {
    const { call, cancel, feed, events, socket, connection } = begin();
    const calls = call(40);
    feed(goaway(79));
    expect(events).toEqual(["draining"]);
    cancel(calls);
    expect(events).toEqual(["draining", "end "]);
    expect([socket.ended, connection.streamCount()]).toEqual([1, 0]);
  });

  test("clears the reset timer when the connection closes", () => {
    const { call, cancel, connection, delayed } = begin();
    cancel(call(40));
    expect(delayed()).toBe(1);
    connection.handleClose();
    expect(delayed()).toBe(0);
  });

  test("keeps at most 10,000 pending resets if the peer is unresponsive", { tags: "slow" }, () => {
    const { call, cancel, resets, feed, wait } = begin();
    cancel(call(25_000));
    expect(resets().reset).toHaveLength(15_000);
    feed(settingsAck);
    wait(1_000);
    expect(resets().reset).toHaveLength(16);
  });

  test("refuses new calls after a queued call uses the last stream ID", () => {
    const { connection, call, feed, wait, frames } = harness({ firstStreamId: 2 ** 31 - 1 - 2 * 201 });
    feed(settings([3, 1]));
    for (let i = 0; i < 201; i++) {
      connection.cancel(call(Uint8Array.of(1)).stream);
      while (frames().some(({ type }) => type === SETTINGS)) {
        feed(settingsAck);
        wait(1_000);
      }
    }
    const last = call(Uint8Array.of(1));
    wait(60_000);
    const tooLate = call(Uint8Array.of(1));
    expect([last.stream.id, tooLate.events]).toEqual([2 ** 31 - 1, ["failed refused"]]);
  });
});
