import { deepEqual } from "node:assert/strict";
import { avro } from "@danube-messaging/client/avro";
import type { ProtobufOptions } from "@danube-messaging/client/protobuf";

// `maxDecodedValues` never lowers the limit on decoded values.
const counts = avro<number[]>("counts", {
  schema: { type: "array", items: "int" },
  encoding: "datum",
  maxDecodedValues: 1,
});
deepEqual(counts.decode?.(counts.encode([1, 2, 3])), [1, 2, 3]);

export const protobufOptions: ProtobufOptions = { maxDecodedValues: 20_000_000 };
