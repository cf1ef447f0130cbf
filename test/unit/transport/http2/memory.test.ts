import { expect, test } from "vitest";
import { createCanceledStreams } from "../../../../src/transport/http2/canceled-streams.ts";
import { heldBytes } from "../../../support/held-bytes.ts";
import {
  data,
  good,
  headers,
  ok,
  RST_STREAM,
  responseFrames,
  rst,
  SETTINGS,
  settings,
  settingsAck,
  windowUpdate,
} from "../../../support/http2-frames.ts";
import { seeded } from "../../../support/random.ts";
import { type Harness, harness } from "./harness.ts";

/** Makes 1,000 calls that end in every possible way while the connection stays open. */
function thousand({ connection, call, feed, frames, wait }: Harness, from: number, streams: WeakRef<object>[]): number {
  const random = seeded(from);
  let id = from;
  for (let i = 0; i < 1_000; i++, id += 2) {
    const testCall = call(new Uint8Array(random.pick([0, 10, 1_000])), {
      more: random.below(5) === 0,
      consume: i % 2 === 0,
    });
    streams.push(new WeakRef(testCall.stream));
    random.pick([
      () => feed(responseFrames(id)),
      () => feed(headers(id, [...ok, "grpc-status", "5"], true)),
      () => feed(headers(id, ok), data(id, new Uint8Array(10_000)), headers(id, good, true)),
      () => feed(rst(id, 7)),
      () => feed(headers(id, ok), rst(id, 2)),
      () => feed(headers(id, ["x", "y"])),
      () => feed(windowUpdate(id, 0)),
      () => feed(headers(id, ok), data(id, new Uint8Array(10_000)), data(id, new Uint8Array(10_000))),
      () => {},
    ])();
    connection.cancel(testCall.stream);
    feed(windowUpdate(0, 500));
  }
  // The peer reads and acknowledges SETTINGS until no resets are pending.
  while (frames().some(({ type }) => type === SETTINGS || type === RST_STREAM)) {
    feed(settingsAck);
    wait(1_000);
  }
  return id;
}

test("a long-lived connection does not retain finished streams", { tags: "slow" }, async () => {
  // Both sides have small stream windows, so some calls are still blocked when they end.
  const all = harness({ streamWindow: 16_384 });
  all.feed(settings([4, 100]));
  const streams: WeakRef<object>[] = [];
  let id = 1;
  for (let i = 0; i < 5; i++) {
    id = thousand(all, id, streams);
  }
  await heldBytes();
  expect([all.connection.acceptsRequests(), all.connection.streamCount()]).toEqual([true, 0]);
  expect(streams).toHaveLength(5_000);
  expect(streams.filter((stream) => stream.deref()).length).toBeLessThan(5);
});

test("limits the number of canceled streams that are tracked", () => {
  const canceledStreams = createCanceledStreams(100);
  const add = (id: number) => canceledStreams.add({ id, credit: 10, gotHeaders: false });
  add(1);
  expect([
    canceledStreams.classifyHeaders(1, false),
    canceledStreams.classifyData(1, 10, false),
    canceledStreams.classifyHeaders(1, true),
  ]).toEqual(Array(3).fill("expected"));
  expect([
    canceledStreams.size(),
    canceledStreams.classifyHeaders(1, true),
    canceledStreams.classifyData(1, 1, true),
  ]).toEqual([0, "never", "never"]);
  for (let id = 3; id < 1_000; id += 2) {
    add(id);
  }
  expect(canceledStreams.size()).toBe(100);
  expect([
    canceledStreams.classifyData(999, 11, false),
    canceledStreams.classifyData(3, 1, false),
    canceledStreams.classifyHeaders(1, true),
  ]).toEqual(Array(3).fill("surplus"));
  expect([
    canceledStreams.classifyData(799, 1, false),
    canceledStreams.classifyData(801, 1, false),
    canceledStreams.classifyData(1_001, 1, false),
  ]).toEqual(["surplus", "expected", "never"]);
  canceledStreams.reset(997);
  expect(canceledStreams.size()).toBe(99);
});
