import { expect, test } from "vitest";
import { parseTopic, parseTopicOrPartition } from "../../../src/cluster/names/topic-name.ts";
import { resolveProducerOptions } from "../../../src/producer/options.ts";
import { thrown } from "../../support/outcomes.ts";

test.each([
  "/default/topic",
  "/my-ns/my_topic-2",
  "/_/-",
  "/9/9",
  "/default/orders.v1",
  "/iot/sensors/temp.c/7",
  "/a.b/.c",
  "/default/...",
  "/größe/漢𠮷-कि-½",
  "/default/part-1",
  "/default/x-part",
  "/default/x-part-",
  "/default/spare-part-orders",
  "/default/a-part-0-dlq",
  "/default/a-part-٣",
  "/x-part-1/topic",
])("%s is a canonical topic name", (name) => expect(parseTopic(name)).toBe(name));

test.each([
  ["orders", "/default/orders"],
  ["/orders", "/default/orders"],
  ["orders.v1", "/default/orders.v1"],
  ["default", "/default/default"],
  ["shop/orders", "/shop/orders"],
  ["iot/sensors/temp", "/iot/sensors/temp"],
  [" /shop/orders\r\n", "/shop/orders"],
])("%j names the topic %s", (name, canonical) => expect(parseTopic(name)).toBe(canonical));

test.each([
  "",
  " ",
  "/",
  "/default/",
  "//topic",
  "/default/topic/",
  "/default//a",
  ".",
  "/default/..",
  "/default/./a",
  "/../a",
  "/default/a b",
  "/ default/a",
  "/default/a\nb",
  "/default/topic\0",
  "/default/a:b",
  "/default/😀",
  "/default/\ud842",
  "/default/u\u0308",
  undefined,
  1,
])("rejects the topic name %j", (name) => {
  const error = thrown(() => parseTopicOrPartition(name, "replyTopic"));
  expect(error).toBeInstanceOf(TypeError);
  expect((error as Error).message).toMatch(/^"replyTopic" /);
});

test.each([
  ["a-part-0", "/default/a"],
  ["/default/a/b-part-12", "/default/a/b"],
  ["/default/a-part-0-dlq-part-0", "/default/a-part-0-dlq"],
])("%s is a partition of %s", (name, topic) => {
  expect(parseTopicOrPartition(name).startsWith(`${topic}-part-`)).toBe(true);
  expect(() => parseTopic(name)).toThrow(new RegExp(`names a partition; specify its topic, ${topic}$`));
});

test.each([" x", "-part-0"])("truncates a 1 MB name that ends in %j in the error message", (ending) => {
  const error = thrown(() => parseTopic("x".repeat(1_000_000) + ending)) as Error;
  expect(error.message.length).toBeLessThan(500);
});

test.each([
  ["letters", (bytes: number) => "x".repeat(bytes), undefined],
  ["non-ASCII letters", (bytes: number) => `${"é".repeat(100)}${"x".repeat(bytes - 200)}`, undefined],
  ["a further segment", (bytes: number) => `/default/a/${"x".repeat(bytes - 4)}`, undefined],
  ["a long namespace", (bytes: number) => `/${"x".repeat(bytes)}/a`, undefined],
  ["10 partitions", (bytes: number) => "x".repeat(bytes - 7), 10],
  ["11 partitions", (bytes: number) => "x".repeat(bytes - 8), 11],
])("only a reliable topic with %s is limited to a directory name of 255 bytes", (_, nameOf, partitions) => {
  const resolve = (bytes: number, dispatch: "reliable" | "non-reliable") => () =>
    resolveProducerOptions({ topic: nameOf(bytes), partitions, dispatch }, { createTimeoutMs: 1, sendTimeoutMs: 1 });
  expect(resolve(255, "reliable")).not.toThrow();
  expect(resolve(256, "reliable")).toThrow("a directory name of 256 bytes");
  expect(resolve(256, "non-reliable")).not.toThrow();
});
