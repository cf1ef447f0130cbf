import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { deflateRawSync } from "node:zlib";
import avsc from "avsc";
import * as calls from "../../../gen/danube/danube_api_wire.ts";
import type { Table } from "../../../src/cli/produce/columns.ts";
import { parseKeyFrom } from "../../../src/cli/produce/key-from.ts";
import { type Format, splitMessages } from "../../../src/cli/produce/messages.ts";
import { createRecordConverter } from "../../../src/cli/produce/record-objects.ts";
import { type AvroEncoding, avro } from "../../../src/schema/avro/avro.ts";
import { parseExact } from "../../../src/schema/long-numbers.ts";
import { createWebFrameParser, isTrailer } from "../../../src/transport/fetch/grpc-web-frames.ts";
import { failureOf } from "../../../src/transport/fetch/grpc-web-trailer.ts";
import { receiveMessages } from "../../../src/wire/delivered-message.ts";
import { anyAvro } from "../../support/avro-writers.ts";
import type { Random } from "../../support/random.ts";
import { mutate, split } from "./mutate.ts";

/** Runs one random input. Throws if the parser misbehaves, and returns whether it accepted the input. */
export type Target = (random: Random) => boolean | Promise<boolean>;

/** Runtime errors that indicate a missing input check. The Avro reader's own index check is not one of them. */
const runtimeErrorPattern =
  /Cannot read properties|is not (a function|iterable)|Invalid (array|string|typed array) length|(?<! index -?\d+ is )out of range|outside/;

function rejection(error: unknown): string {
  assert.ok(error instanceof Error);
  if (error instanceof assert.AssertionError || runtimeErrorPattern.test(error.message)) {
    throw error;
  }
  return "rejected";
}

function outcome<T>(parse: () => T): T | string {
  try {
    return parse();
  } catch (error) {
    return rejection(error);
  }
}

const field = (name: string, type: unknown) => ({ name, type });
const node = {
  type: "record",
  name: "Node",
  fields: [
    field("id", "long"),
    field("marks", { type: "array", items: "null" }),
    field("labels", { type: "map", values: ["null", "string", "double", "bytes"] }),
    field("kind", { type: "enum", name: "Kind", symbols: ["A", "B"] }),
    field("price", { type: "bytes", logicalType: "decimal", precision: 9, scale: 2 }),
    field("children", { type: "array", items: "Node" }),
    field("next", ["null", "Node"]),
  ],
};
const leaf = {
  id: 2n ** 60n,
  marks: [null],
  labels: { a: "é", b: 1.5 },
  kind: "B",
  price: "1.25",
  children: [],
  next: null,
};
const tree = { ...leaf, children: [leaf, leaf], next: leaf };

function avroTarget(encoding: AvroEncoding): Target {
  const { encode, decode } = anyAvro("s", { schema: node, encoding });
  const seeds = [encode(leaf), encode(tree)];
  return (random) => outcome(() => decode?.(mutate(random.pick(seeds), random))) !== "rejected";
}

/** Puts valid framing around a corrupt schema or record. Mutating a whole container rarely preserves the framing. */
function containerParts(): Target {
  const { decode } = avro("s", { schema: { ...node, fields: node.fields.slice(0, 2) }, encoding: "container" });
  const [definition, datum] = [
    Buffer.from(JSON.stringify(node)),
    avro("s", { schema: node, encoding: "datum" }).encode(tree),
  ];
  const lengthPrefixed = (bytes: Uint8Array | string) => avsc.Type.forSchema("bytes").toBuffer(Buffer.from(bytes));
  const sync = Buffer.alloc(16);
  return (random) => {
    const [schema, data] =
      random.below(4) === 0 ? [mutate(definition, random), datum] : [definition, mutate(datum, random)];
    const codec = random.pick(["null", "deflate"]);
    const header = [
      Buffer.from("Obj\x01\x04"),
      ...["avro.schema", schema, "avro.codec", codec].map(lengthPrefixed),
      Buffer.of(0),
      sync,
    ];
    const block = [Buffer.of(2), lengthPrefixed(codec === "null" ? data : deflateRawSync(data)), sync];
    return outcome(() => decode?.(Buffer.concat([...header, ...block]))) !== "rejected";
  };
}

const message = calls.StreamMessage.encode({
  requestId: 7n,
  msgId: { producerId: 2n ** 63n, topicName: "/default/t", brokerAddr: "b:1", topicOffset: 300n },
  payload: Buffer.from("payload"),
  publishTime: 1_780_000_000_000n,
  producerName: "p",
  attributes: { a: "1" },
  schemaId: 1n,
  schemaVersion: 2,
  routingKey: "k",
});

/** Checks that the hand-written decoder matches the generated table, and that no table throws a runtime error. */
const wire: Target = (random) => {
  const data = mutate(message, random);
  for (const { output } of [calls.topicLookup, calls.subscribe, calls.topicPartitions]) {
    outcome(() => output.decode(data));
  }
  const expected = outcome(() => {
    const decoded = calls.StreamMessage.decode(data);
    return { ...decoded, publishTime: Number(decoded.publishTime) };
  });
  assert.deepEqual(
    outcome(() => receiveMessages.output.decode(data)),
    expected,
  );
  return expected !== "rejected";
};

function frame(flag: number, content: Uint8Array): Buffer {
  const prefix = Buffer.alloc(5, flag);
  prefix.writeUInt32BE(content.length, 1);
  return Buffer.concat([prefix, content]);
}

const response = Buffer.concat([
  frame(0, message),
  frame(0x80, Buffer.from("grpc-status: 5\r\ngrpc-message: a%20b\r\n")),
]);

/** Checks that the parsed frames do not depend on chunk boundaries. */
const grpcWeb: Target = (random) => {
  const data = mutate(response, random);
  const framesIn = (chunks: Uint8Array[]) => {
    const parser = createWebFrameParser("http://broker.test", 2 ** 20, false);
    const frames = chunks.flatMap((chunk) => parser.push(chunk).map((record) => Buffer.from(record)));
    parser.end();
    failureOf("http://broker.test", new Headers(), frames.find(isTrailer));
    return frames;
  };
  const expected = outcome(() => framesIn([data]));
  assert.deepEqual(
    outcome(() => framesIn(split(data, random))),
    expected,
  );
  return expected !== "rejected";
};

/** Number of invalid records after which to stop reading. By default, the CLI stops at the first. */
const maxProblems = 100;

/** Reads the records of a file as the CLI does. A rejected record is `undefined`. */
async function recordsOf(
  chunks: Uint8Array[],
  format: Format | undefined,
  table: Table,
): Promise<(Buffer | undefined)[]> {
  async function* stream(): AsyncGenerator<Uint8Array> {
    yield* chunks;
  }
  const readOptions = {
    format,
    delimiter: undefined,
    encoding: "binary",
    header: format === "csv",
    skipLines: 0,
    fromLine: 1,
    sendBlank: undefined,
    isData: true,
    table,
    maxBytes: 2 ** 20,
    log() {},
  };
  const records: (Buffer | undefined)[] = [];
  let problems = 0;
  try {
    for await (const group of splitMessages({ name: "file", chunks: stream(), size: undefined }, readOptions, {
      skipped: 0,
      sent: 0,
    })) {
      for (const { data, problem } of group) {
        records.push(problem ? undefined : Buffer.from(data));
        if (problem && ++problems === maxProblems) {
          return records;
        }
      }
    }
  } catch (error) {
    rejection(error);
    return [undefined];
  }
  return records;
}

const tables = [",", ";", "\t", "|"].map((separator) =>
  Buffer.from(
    ["s;number;integer;date;array", '"a ""b""\nc";1.5;12;2026-07-01;"[1]"', 'd;"1,250.00";1e3;2026-07-01 00:00;[]', ""]
      .join("\r\n")
      .replaceAll(";", separator),
  ),
);

/** Checks that every converted record is valid JSON. */
const csv: Target = async (random) => {
  const table: Table = { hasHeader: true, wantsNames: true };
  const records = await recordsOf(split(mutate(random.pick(tables), random), random), "csv", table);
  const fieldNames = ["number", "integer", "date", "array"];
  const objectOf = createRecordConverter(table, {
    fieldNames,
    typesOf: (name) => (fieldNames.includes(name) ? [name] : []),
  });
  const objects = records.slice(0, 100).map((record) => record && outcome(() => objectOf({ data: record })));
  for (const object of objects) {
    if (object instanceof Uint8Array) {
      assert.doesNotThrow(() => JSON.parse(Buffer.from(object).toString()));
    }
  }
  return objects.some((object) => object instanceof Uint8Array);
};

const values = Buffer.from('[{"id":12345678901234567890,"a":["]\\"",{}]},\n {"id":"x","b":1.5e300}, null, "s"]');
const line = Buffer.from('{"a":[1,"}"],"id":12345678901234567890.5,"b":"\\\\"}\n');

/** Checks that the values do not depend on chunk boundaries and match those from `JSON.parse`. */
const jsonSplitting: Target = async (random) => {
  const data = mutate(values, random);
  const records = await recordsOf([data], "json", {});
  assert.deepEqual(await recordsOf(split(data, random), "json", {}), records);
  const expected = outcome(() => JSON.parse(new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(data)));
  if (Array.isArray(expected)) {
    assert.deepEqual(
      records.map((record) => JSON.parse(String(record))),
      expected,
    );
  }
  return records.every(Boolean);
};

const takeKey = parseKeyFrom("json:id", {}, true);

/** Checks that exact parsing affects only numbers, and that a line is still valid JSON after its key is extracted. */
const jsonLines: Target = async (random) => {
  const data = mutate(line, random);
  await recordsOf([data], undefined, {});
  const text = Buffer.from(data).toString();
  const rounded = (_: string, value: unknown) => (typeof value === "bigint" ? Number(value) : value);
  assert.equal(
    outcome(() => JSON.stringify(parseExact(text), rounded)),
    outcome(() => JSON.stringify(JSON.parse(text))),
  );
  const keyed = outcome(() => takeKey(data));
  if (typeof keyed !== "string") {
    assert.doesNotThrow(() => JSON.parse(new TextDecoder().decode(keyed.data)));
  }
  return typeof keyed !== "string";
};

export const targets: Readonly<Record<string, Target>> = {
  "avro-datum": avroTarget("datum"),
  "avro-container": avroTarget("container"),
  "avro-container-parts": containerParts(),
  "avro-json": avroTarget("json"),
  "avro-plain-json": avroTarget("plain-json"),
  wire,
  "grpc-web": grpcWeb,
  csv,
  "json-splitting": jsonSplitting,
  "json-lines": jsonLines,
};
