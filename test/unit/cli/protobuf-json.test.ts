import { expect, test } from "vitest";
import { createProtobufJson } from "../../../src/cli/protobuf-json.ts";

// The expected bytes were produced with the descriptors that `buf build` generates from the same files.

const google = ["timestamp", "struct", "any", "duration"]
  .map((name) => `import "google/protobuf/${name}.proto";`)
  .join("");
const definitions = {
  proto3: `syntax = "proto3"; package shop.v1; ${google}
  message Order {
    string order_id = 1;
    optional int32 maybe = 2;
    oneof contact { string email = 3; int64 phone_no = 4; }
    map<string, Item> items = 5;
    map<int64, double> prices = 6;
    repeated Item list = 7;
    repeated int32 packed = 8;
    repeated int32 single = 9 [packed = false];
    google.protobuf.Timestamp at = 10;
    google.protobuf.Struct data = 11;
    State state = 12;
    string other = 13 [json_name = "andere"];
    google.protobuf.Any any = 14;
    message Item { string sku = 1; Order.Item parent = 2; enum Kind { NONE = 0; A = 1; } Kind kind = 3; }
    enum State { option allow_alias = true; UNKNOWN = 0; NEW = 1; FRESH = 1; }
  }`,
  proto2: `syntax = "proto2";
  message Old {
    required string id = 1;
    optional int32 n = 2 [default = 5];
    optional State e = 5 [default = B];
    repeated group Part = 6 { required int32 x = 1; }
    extensions 100 to 199;
    repeated int32 packed = 8 [packed = true];
    enum State { A = 1; B = 2; }
  }
  extend Old { optional int32 more = 100; }`,
  edition: `edition = "2023";
  message New {
    int32 a = 1;
    int32 b = 2 [features.field_presence = IMPLICIT];
    New m = 4 [features.message_encoding = DELIMITED];
  }`,
  nothing: "// nothing;",
  importing: 'syntax = "proto3"; import "money.proto"; message A { Money m = 1; }',
};

test.each<[definition: keyof typeof definitions, json: object, bytes: string]>([
  ["proto3", { orderId: "x", maybe: 0, email: "" }, "0a017810001a00"],
  ["proto3", { phoneNo: "9007199254740993" }, "208180808080808010"],
  [
    "proto3",
    { items: { k: { sku: "a", kind: "A" } }, prices: { "5": 1.5 } },
    "2a0a0a016b12050a01611801320b080511000000000000f83f",
  ],
  ["proto3", { list: [{ parent: {} }], packed: [1, 300], single: [1, 2] }, "3a021200420301ac0248014802"],
  [
    "proto3",
    { at: "2026-07-01T10:00:00.500Z", data: { a: [null] } },
    "520c08a0ca93d2061080cab5ee015a0d0a0b0a0161120632040a020800",
  ],
  ["proto3", { state: "NEW", andere: "q" }, "60016a0171"],
  [
    "proto3",
    { any: { "@type": "type.googleapis.com/google.protobuf.Duration", value: "3s" } },
    "72320a2c747970652e676f6f676c65617069732e636f6d2f676f6f676c652e70726f746f6275662e4475726174696f6e12020803",
  ],
  ["proto2", { id: "", n: 5, e: "B", part: [{ x: 1 }], packed: [1, 2] }, "0a00100528023308013442020102"],
  ["proto2", { id: "a", "[more]": 5 }, "0a0161a00605"],
  ["edition", { a: 0, m: { b: 1 } }, "080023100124"],
])("%s: encodes and decodes %j", async (name, json, bytes) => {
  const { encode, decode } = await createProtobufJson(definitions[name], undefined);
  expect(Buffer.from(encode(json)).toString("hex")).toBe(bytes);
  expect(JSON.parse(decode(Buffer.from(bytes, "hex")))).toEqual(json);
});

test.each<[definition: keyof typeof definitions, json: object, why: string]>([
  ["proto2", { id: "a", e: 77 }, "cannot decode field Old.e"],
  ["proto2", { id: "a", part: [{}] }, "Old.Part.x to binary: required field not set"],
  ["edition", { c: 1 }, 'key "c" is unknown'],
  ["nothing", {}, "contains no message types"],
  ["importing", {}, "imported file money.proto is not in the registry"],
])("%s: rejects %j", async (name, json, reason) => {
  await expect(createProtobufJson(definitions[name], undefined).then(({ encode }) => encode(json))).rejects.toThrow(
    reason,
  );
});
