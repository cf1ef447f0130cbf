import { describe, expect, test } from "vitest";
import {
  DATA,
  data,
  frame,
  headers,
  join,
  ok,
  ping,
  priority,
  responseFrames,
  rst,
  settings,
  settingsAck,
  u32,
  windowUpdate,
} from "../../../support/http2-frames.ts";
import { busy, ENHANCE_YOUR_CALM } from "./conditions.ts";
import { harness } from "./harness.ts";

describe("flood protection", () => {
  const kinds: [name: string, bytes: Uint8Array][] = [
    ["PING frames", ping()],
    ["unsolicited PING acks", ping(new Uint8Array(8), true)],
    ["SETTINGS frames", settings()],
    ["SETTINGS acks", settingsAck],
    ["PRIORITY frames", priority(1)],
    ["unknown frames", frame(0x99, 0, 0, u32(1))],
    ["empty DATA frames", data(7, "")],
    ["padding-only frames", frame(DATA, 8, 7, [0])],
    ["interim responses", headers(1, [":status", "103"])],
    ["RST_STREAM on a closed stream", rst(3, 0)],
    ["WINDOW_UPDATE on a closed stream", windowUpdate(3, 1)],
    ["empty DATA on a canceled stream", data(9, "")],
    ["HEADERS on a canceled stream", headers(9, ok)],
  ];

  test.each(kinds)("closes the connection with ENHANCE_YOUR_CALM on a flood of %s", (_, bytes) => {
    const { feed, calls, frames, events, socket } = busy();
    const batch = join(...Array(100).fill(bytes));
    let feedCount = 0;
    while (events.length === 0 && feedCount < 1_000) {
      feed(batch);
      feedCount++;
    }
    expect(events.filter((event) => !event.startsWith("table"))).toEqual([`end ${ENHANCE_YOUR_CALM}`]);
    expect(feedCount).toBeLessThan(120);
    expect(socket.bytes).toBeLessThan(300_000);
    expect(frames().at(-1)?.type).toBe(7);
    expect(calls[0]?.events.at(-1)).toBe("failed malformed");
  });

  test.each(kinds)("tolerates a sustained low rate of %s", { tags: "sampled" }, (_, bytes) => {
    const { feed, clock, connection } = busy();
    for (let i = 0; i < 30_000; i++) {
      clock.ms += 10;
      feed(bytes, bytes, bytes);
    }
    expect(connection.acceptsRequests()).toBe(true);
  });

  test("does not treat normal control frame traffic as a flood", { tags: "slow" }, () => {
    const { feed, call, connection } = harness();
    for (let id = 1; id < 60_000; id += 2) {
      call(Uint8Array.of(1));
      feed(windowUpdate(0, 1), windowUpdate(id, 1), ping(), responseFrames(id), windowUpdate(id, 1), rst(id, 0));
    }
    expect(connection.acceptsRequests()).toBe(true);
    let extraPings = 0;
    while (connection.acceptsRequests()) {
      feed(ping());
      extraPings++;
    }
    expect(extraPings).toBeLessThanOrEqual(10_003);
  });

  // Scanning 20,000 streams for each of 100,000 updates would take minutes.
  const limit = { timeout: 60_000 };
  test("does not scan blocked streams on each connection WINDOW_UPDATE", limit, () => {
    const { feed, call, frames } = harness();
    feed(settings([4, 0]));
    const body = new Uint8Array(10);
    for (let i = 0; i < 20_000; i++) {
      call(body);
    }
    frames();
    const update = join(...Array(1_000).fill(windowUpdate(0, 1)));
    for (let i = 0; i < 100; i++) {
      feed(update);
    }
    expect(frames()).toEqual([]);
  });
});
