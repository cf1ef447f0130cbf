import { describe, expect, test } from "vitest";
import { partitionName } from "../../../src/cluster/names/topic-name.ts";
import { layoutOf } from "../../../src/cluster/topics/partition-layout.ts";

const topic = "/default/orders";

describe("layoutOf", () => {
  test.each([
    ["an empty list", [], { kind: "none" }],
    ["a non-partitioned topic", [topic], { kind: "plain" }],
    ["unordered partitions", [2, 0, 1].map((i) => partitionName(topic, i)), { kind: "partitioned", partitions: 3 }],
    // Brokers list every topic that starts with the name.
    [
      "unrelated topics with the same prefix",
      ["/default/orders-eu", "/default/orders-part-time", "/default/orders2-part-0"],
      { kind: "none" },
    ],
    [
      "partitions mixed with unrelated topics",
      ["/default/orders-eu-part-7", "/default/orders-part-0", "/default/orders-part-1x"],
      { kind: "partitioned", partitions: 1 },
    ],
    [
      "two-digit partition numbers",
      [partitionName(topic, 9), partitionName(topic, 13)],
      { kind: "partitioned", partitions: 14 },
    ],
  ])("derives the partition layout from %s", (_, names, layout) => {
    expect(layoutOf(topic, names)).toEqual(layout);
  });

  test.each([10_000, 4_294_967_295])("rejects partition number %d, which exceeds the limit", (index) => {
    expect(() => layoutOf(topic, [partitionName(topic, 0), partitionName(topic, index)])).toThrow(
      expect.objectContaining({ kind: "garbled" }) as Error,
    );
  });

  test("handles a list of one million topic names", { tags: "slow" }, () => {
    const names = Array.from({ length: 1_000_000 }, (_, i) => partitionName(topic, i % 10_000));
    expect(layoutOf(topic, names)).toEqual({ kind: "partitioned", partitions: 10_000 });
  });
});
