import { create, toBinary } from "@bufbuild/protobuf";
import { DurationSchema, TimestampSchema } from "@bufbuild/protobuf/wkt";
import { describe, expect, test } from "vitest";
import { protobuf } from "../../../src/schema/protobuf/protobuf.ts";
import { thrown } from "../../support/outcomes.ts";

describe("protobuf", () => {
  test("encodes both Protobuf messages and plain objects", () => {
    const schema = protobuf("times", TimestampSchema);
    expect(schema).toMatchObject({ subject: "times", type: "bytes" });
    expect(schema.definition).toBeUndefined();
    const message = create(TimestampSchema, { seconds: 5n });
    const encoded = schema.encode(message);
    expect([...encoded]).toEqual([...toBinary(TimestampSchema, message)]);
    expect([...schema.encode({ seconds: 5n })]).toEqual([...encoded]);
    expect(schema.decode?.(encoded)).toEqual(message);
  });

  test("refuses a .proto source, which the registry cannot store", () => {
    const error = thrown(() => protobuf("s", TimestampSchema, { source: 'syntax = "proto3";' } as never));
    expect(error).toBeInstanceOf(TypeError);
    expect((error as Error).message).toMatch(/^"source" is not supported.*buf breaking/);
  });

  test("advises copying a class instance to a plain object", () => {
    const { encode } = protobuf("times", TimestampSchema);
    const entity = new (class {
      seconds = 5n;
    })();
    expect(() => encode(entity)).toThrow(/a plain object .* \{ \.\.\.entity \}/);
    expect([...encode({ ...entity })]).toEqual([8, 5]);
  });

  test("rejects values of the wrong type instead of sending an empty message", () => {
    const schema = protobuf("times", TimestampSchema);
    const others = [
      undefined,
      null,
      "text",
      5,
      [],
      new Uint8Array(3),
      new Date(),
      create(DurationSchema),
      { second: 1n },
    ];
    for (const other of others) {
      const error = thrown(() => schema.encode(other as never));
      expect(error).toBeInstanceOf(TypeError);
      expect((error as Error).message).toContain('"payload"');
    }
    expect(schema.encode({})).toHaveLength(0);
    expect(schema.encode(Object.assign(Object.create(null), { nanos: 5 }))).toHaveLength(2);
  });

  test("rejects invalid field values and descriptors", () => {
    expect(() => protobuf("s", TimestampSchema).encode({ seconds: "five" as never })).toThrow();
    for (const descriptor of [undefined, null, {}, "Timestamp"]) {
      expect(thrown(() => protobuf("s", descriptor as never))).toBeInstanceOf(TypeError);
    }
  });
});
