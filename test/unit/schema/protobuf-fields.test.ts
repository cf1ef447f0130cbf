import { create, createFileRegistry, type DescMessage, fromJson, type Message } from "@bufbuild/protobuf";
import {
  DurationSchema,
  FileDescriptorProtoSchema,
  file_google_protobuf_duration,
  file_google_protobuf_struct,
  file_google_protobuf_timestamp,
  file_google_protobuf_wrappers,
  type Timestamp,
  timestampDate,
} from "@bufbuild/protobuf/wkt";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { protobuf } from "../../../src/schema/protobuf/protobuf.ts";
import { check, unicode } from "../../support/property.ts";

const imports = {
  "google/protobuf/timestamp.proto": file_google_protobuf_timestamp,
  "google/protobuf/duration.proto": file_google_protobuf_duration,
  "google/protobuf/wrappers.proto": file_google_protobuf_wrappers,
  "google/protobuf/struct.proto": file_google_protobuf_struct,
};

const field = (name: string, number: number, type: string, overrides = {}) => ({
  name,
  jsonName: name,
  number,
  label: "LABEL_OPTIONAL",
  type: `TYPE_${type}`,
  ...overrides,
});
const message = (name: string, number: number, typeName: string, overrides = {}) =>
  field(name, number, "MESSAGE", { typeName, ...overrides });
const repeated = { label: "LABEL_REPEATED" };

const file = fromJson(FileDescriptorProtoSchema, {
  name: "shop.proto",
  package: "shop",
  syntax: "proto3",
  dependency: Object.keys(imports),
  messageType: [
    { name: "Address", field: [field("street", 1, "STRING"), message("parent", 2, ".shop.Address")] },
    {
      name: "User",
      oneofDecl: [{ name: "contact" }],
      nestedType: [
        {
          name: "PlacesEntry",
          options: { mapEntry: true },
          field: [field("key", 1, "STRING"), message("value", 2, ".shop.Address")],
        },
      ],
      field: [
        field("email", 1, "STRING", { oneofIndex: 0 }),
        message("office", 2, ".shop.Address", { oneofIndex: 0 }),
        message("address", 3, ".shop.Address"),
        message("since", 4, ".google.protobuf.Timestamp"),
        message("places", 5, ".shop.User.PlacesEntry", repeated),
        message("homes", 6, ".shop.Address", repeated),
        field("tags", 7, "STRING", repeated),
        message("age", 8, ".google.protobuf.Int32Value"),
        message("more", 9, ".google.protobuf.Struct"),
        message("span", 10, ".google.protobuf.Duration"),
        field("active", 11, "BOOL"),
        field("data", 12, "BYTES"),
        field("score", 13, "DOUBLE"),
        field("name", 14, "STRING"),
        field("total", 15, "INT64"),
        field("rate", 16, "FLOAT"),
        field("count", 17, "INT32"),
        message("seen", 18, ".google.protobuf.Timestamp", repeated),
      ],
    },
  ],
});
const registry = createFileRegistry(file, (name) => imports[name as keyof typeof imports]);
const users = protobuf("users", registry.getMessage("shop.User") as DescMessage);
const arrived = (value: unknown) => users.decode?.(users.encode(value as never)) as Message & Record<string, unknown>;
const street = (name: string) => expect.objectContaining({ street: name });

test.each<[what: string, sent: object, arrives: object]>([
  ["a oneof member set by its field name", { email: "a" }, { contact: { case: "email", value: "a" } }],
  [
    "a oneof message set by its field name",
    { office: { street: "x" } },
    { contact: { case: "office", value: street("x") } },
  ],
  [
    "a oneof set as { case, value }",
    { contact: { case: "email", value: "a" } },
    { contact: { case: "email", value: "a" } },
  ],
  ["an unset oneof", { contact: { case: undefined } }, { contact: { case: undefined } }],
  [
    "a oneof message case without a value",
    { contact: { case: "office" } },
    { contact: { case: "office", value: street("") } },
  ],
  ["an array of bytes", { data: [1, 255] }, { data: Uint8Array.of(1, 255) }],
  ["a Map", { places: new Map([["a", { street: "x" }]]) }, { places: { a: street("x") } }],
  ["a list of messages", { homes: [{ street: "x" }, {}] }, { homes: [street("x"), street("")] }],
  ["a wrapper", { age: 5 }, { age: 5 }],
  ["a Struct", { more: { a: [1, { b: null }] } }, { more: { a: [1, { b: null }] } }],
  ["a Duration", { span: { seconds: 5n } }, { span: expect.objectContaining({ seconds: 5n }) }],
  [
    "undefined and null fields",
    { address: null, email: undefined, other: undefined },
    { contact: { case: undefined } },
  ],
])("round-trips %s", (_, sent, expected) => {
  expect(arrived(sent)).toMatchObject(expected);
});

test("encodes a Date as a Timestamp in singular and repeated fields", () => {
  const date = new Date("1969-07-20T20:17:40.123Z");
  const { since, seen } = arrived({ since: date, seen: [date] }) as unknown as { since: Timestamp; seen: Timestamp[] };
  expect([since, ...seen].map(timestampDate)).toEqual([date, date]);
});

test.each<[sent: object, why: string]>([
  [{ address: { streeet: "x" } }, '"payload.address" has unknown field "streeet" for shop.Address'],
  [{ homes: [{}, { parent: { streeet: "x" } }] }, '"payload.homes.1.parent" has unknown field "streeet"'],
  [{ places: { a: { streeet: "x" } } }, '"payload.places.a" has unknown field "streeet"'],
  [{ contact: { case: "office", value: { streeet: "x" } } }, '"payload.contact.value" has unknown field "streeet"'],
  [
    { contact: { case: "mail", value: "a" } },
    '"payload.contact" must be { case, value }, where case is one of email, office',
  ],
  [{ contact: "a" }, '"payload.contact" must be { case, value }'],
  [{ contact: { email: "a" } }, '"payload.contact" must be { case, value }'],
  [{ contact: { case: "email" } }, '"payload.contact" is missing a value for case email'],
  [{ email: "a", office: {} }, '"payload" must not set both email and office'],
  [{ since: new Date(Number.NaN) }, '"payload.since" is an invalid Date'],
  [{ since: "2026-07-01" }, '"payload.since" must be a Date, a google.protobuf.Timestamp'],
  [{ since: create(DurationSchema) }, '"payload.since" must be'],
  [{ address: new Date() }, '"payload.address" must be a shop.Address'],
  [{ address: [] }, '"payload.address" must be'],
  [{ homes: new Set([{}]) }, '"payload.homes" must be an array'],
  [{ tags: "abc" }, '"payload.tags" must be an array'],
  [{ places: [{}] }, '"payload.places" must be an object'],
  [{ more: { at: new Date() } }, '"payload.more.at" must be a JSON value'],
  [{ more: { id: [5n] } }, '"payload.more.id.0" must be a JSON value, received bigint'],
  [{ data: [1, 300] }, '"payload.data" must be bytes'],
  [{ active: "false" }, '"payload.active" must be bool'],
  [{ data: "abc" }, '"payload.data" must be bytes'],
  [{ score: "much" }, '"payload.score" must be double'],
  [{ name: "\ud800" }, '"payload.name" must be well-formed unicode'],
  [{ count: 1.5 }, "shop.User.count"],
  [{ total: 2n ** 63n }, "shop.User.total"],
  [{ rate: 1e300 }, "shop.User.rate"],
])("rejects %o", (sent, reason) => {
  expect(() => arrived(sent)).toThrow(reason);
});

test("round-trips random values", { tags: "slow" }, async () => {
  const record = <T>(model: { [K in keyof T]: fc.Arbitrary<T[K]> }) => fc.record(model, { noNullPrototype: true });
  const address = (depth: number): fc.Arbitrary<object> =>
    depth === 0
      ? record({ street: unicode })
      : fc.oneof(address(0), record({ street: unicode, parent: address(depth - 1) }));
  const users = record({
    contact: fc.oneof(
      fc.constant({ case: undefined }),
      record({ case: fc.constant("email"), value: unicode }),
      record({ case: fc.constant("office"), value: address(1) }),
    ),
    address: address(3),
    places: fc.dictionary(fc.constantFrom("a", "constructor"), address(1), { noNullPrototype: true }),
    homes: fc.array(address(2), { maxLength: 3 }),
    tags: fc.array(unicode, { maxLength: 3 }),
    age: fc.integer(),
    more: record({ a: fc.constantFrom<unknown>(null, true, 0.1, "x", [], {}) }),
    active: fc.boolean(),
    data: fc.uint8Array(),
    score: fc.double(),
    total: fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n),
    rate: fc.float({ min: 0, max: 1, noNaN: true }),
    count: fc.integer(),
  });
  await check(
    fc.property(users, (sent) => void expect(arrived(sent)).toMatchObject(sent)),
    500,
  );
});

test("encodes undefined in a Struct as JSON does", () => {
  const encode = (more: unknown) => users.encode({ more } as never);
  expect(encode({ a: undefined, b: [undefined, { c: undefined, d: null }] })).toEqual(
    encode({ b: [null, { d: null }] }),
  );
});
