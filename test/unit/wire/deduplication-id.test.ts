import { expect, test } from "vitest";
import { readDeduplicationId } from "../../../src/wire/deduplication-id.ts";
import { delivered } from "../consumer/messages.ts";

test.each([
  ["0123456789abcdef-907-1790000000123", "0123456789abcdef-907"],
  ["0123456789abcdef-906-1790000000123", undefined],
  ["0123456789abcdef-907-1790000000124", undefined],
  ["0123456789abcdeF-907-1790000000123", undefined],
  ["0123456789abcdef-8:7-1790000000123", undefined],
  ["0123456789abcdef-907", undefined],
])("reads the attribute %s of request 907 as %s", (value, id) => {
  const message = delivered(907, { publishTime: 1_790_000_000_123, attributes: { "x-deduplication-id": value } });
  expect(readDeduplicationId(message)).toBe(id);
});
