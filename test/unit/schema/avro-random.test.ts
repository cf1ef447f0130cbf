import * as fc from "fast-check";
import { expect, test } from "vitest";
import { type AvroEncoding, avro } from "../../../src/schema/avro/avro.ts";
import { describeWrongUnit } from "../../../src/schema/avro/time-units.ts";
import { anyAvro } from "../../support/avro-writers.ts";
import { check, choices } from "../../support/property.ts";
import type { Random } from "../../support/random.ts";

// Property test: any value that encode() accepts decodes to an equal value, in every encoding.

interface Sample {
  schema: unknown;
  /** Generates a value to send and the value expected after decoding. */
  generate(): { sent: unknown; read: unknown };
}

function samples({ next: random, below, pick }: Random) {
  const unchanged = (value: unknown) => ({ sent: value, read: value });
  const primitive = (schema: unknown, value: () => unknown): Sample => ({ schema, generate: () => unchanged(value()) });
  let names = 0;

  const bits = new DataView(new ArrayBuffer(8));
  const double = () => {
    bits.setUint32(0, below(2 ** 32));
    bits.setUint32(4, below(2 ** 32));
    return pick([0, -0, 5, 0.1 + 0.2, 1e21, 2 ** 53, -1e-7, random(), bits.getFloat64(0) || 0]);
  };
  const finite = () => {
    const value = double();
    return Number.isFinite(value) ? value : 1.5;
  };
  const long = () => {
    const value = pick([0n, -1n, 2n ** 63n - 1n, -(2n ** 63n), 2n ** 53n, BigInt(below(2 ** 32)) ** 2n / 4n]);
    return BigInt(Number(value)) === value && Number.isSafeInteger(Number(value)) ? Number(value) : value;
  };
  const text = () => pick(["", "a", "漢😀", '"\\\n', "12345678901234567890", "long 99999999999999999", "\u0000", "é"]);
  const bytes = (size = below(5)) => Buffer.from(Array.from({ length: size }, () => below(256)));

  const leaves: (() => Sample)[] = [
    () => primitive("null", () => null),
    () => primitive("boolean", () => random() < 0.5),
    () => primitive("int", () => pick([0, -1, 2 ** 31 - 1, -(2 ** 31), below(1000)])),
    () => {
      const logicalType = pick(["timestamp-micros", "timestamp-nanos"]);
      const schema = pick(["long", { type: "long" }, { type: "long", logicalType }]);
      return primitive(schema, () => {
        const value = long();
        return Object(schema).logicalType && describeWrongUnit(logicalType, Number(value)) ? 0 : value;
      });
    },
    () => primitive("float", () => Math.fround(pick([0, -0, 0.5, below(1000) / 7]))),
    () => primitive("double", finite),
    () => primitive("string", text),
    () => primitive("bytes", bytes),
    () => {
      const size = below(4);
      return primitive({ type: "fixed", name: `F${names++}`, size }, () => bytes(size));
    },
    () => primitive({ type: "enum", name: `E${names++}`, symbols: ["A", "B", "C"] }, () => pick(["A", "C"])),
    () => primitive({ type: "int", logicalType: "date" }, () => below(50_000) - 20_000),
  ];

  function randomSample(depth: number): Sample {
    const kind = depth === 0 ? 9 : below(10);
    if (kind < 2) {
      const item = randomSample(depth - 1);
      return {
        schema: { type: "array", items: item.schema },
        generate() {
          const items = Array.from({ length: below(4) }, () => item.generate());
          return { sent: items.map(({ sent }) => sent), read: items.map(({ read }) => read) };
        },
      };
    }
    if (kind < 4) {
      return members({ type: "map" }, randomSample(depth - 1));
    }
    if (kind < 6) {
      return record(Array.from({ length: below(4) }, () => randomSample(depth - 1)));
    }
    return kind < 8 ? union(Array.from({ length: 1 + below(4) }, () => randomSample(depth - 1))) : pick(leaves)();
  }

  function members(schema: object, value: Sample): Sample {
    return {
      schema: { ...schema, values: value.schema },
      generate() {
        const entries = ["a", "漢 x", "constructor"].slice(below(4)).map((name) => [name, value.generate()] as const);
        return {
          sent: Object.fromEntries(entries.map(([name, { sent }]) => [name, sent])),
          read: Object.fromEntries(entries.map(([name, { read }]) => [name, read])),
        };
      },
    };
  }

  function record(fields: Sample[]): Sample {
    const namespace = pick([undefined, "com.shop"]);
    const name = (i: number) => ["a", "b", "constructor", "toString"][i] as string;
    return {
      schema: {
        type: "record",
        name: `R${names++}`,
        ...(namespace && { namespace }),
        fields: fields.map(({ schema }, i) => ({ name: name(i), type: schema })),
      },
      generate() {
        const entries = fields.map((field, i) => [name(i), field.generate()] as const);
        return {
          sent: Object.fromEntries(entries.map(([field, { sent }]) => [field, sent])),
          read: Object.fromEntries(entries.map(([field, { read }]) => [field, read])),
        };
      },
    };
  }

  /** Values may name their branch. They decode with the name if avsc can distinguish the branches only by name. */
  function union(found: Sample[]): Sample {
    const nameOf = ({ schema }: Pick<Sample, "schema">): string => {
      const {
        type = schema,
        name,
        namespace,
      } = Object(schema) as { type?: unknown; name?: string; namespace?: string };
      return name === undefined ? String(type) : namespace ? `${namespace}.${name}` : name;
    };
    const typeOf = ({ schema }: Sample) => (Object(schema) as { type?: unknown }).type;
    const [hasMap, hasRecord] = ["map", "record"].map((type) => found.some((branch) => typeOf(branch) === type));
    // A map would treat a branch name as a key, and a record with no missing fields would match a map value.
    const branches = found.filter(
      (branch, i) =>
        !Array.isArray(branch.schema) &&
        !(hasMap && typeOf(branch) === "record") &&
        found.findIndex((other) => nameOf(other) === nameOf(branch)) === i,
    );
    if (branches.length === 0) {
      return pick(leaves)();
    }
    return {
      schema: branches.map(({ schema }) => schema),
      generate() {
        const branch = pick(branches);
        const { sent, read } = branch.generate();
        if (read === null) {
          return unchanged(null);
        }
        const isNamed = !hasMap && (hasRecord || random() < 0.5);
        return isNamed
          ? { sent: { [nameOf(branch)]: sent }, read: new Branch(`.${nameOf(branch)}`, read) }
          : { sent, read: new Branch("", read) };
      },
    };
  }

  return randomSample;
}

/** A union branch value, with or without the branch name. */
class Branch {
  readonly name: string;
  readonly value: unknown;

  constructor(name: string, value: unknown) {
    this.name = name;
    this.value = value;
  }
}

/** Returns the number that a decoded time stands for. Its form shows its type. */
function countOf(time: string): unknown {
  const digits = /\.(\d+)Z$/.exec(time)?.[1]?.length;
  const logicalType = digits === 6 ? "timestamp-micros" : "timestamp-nanos";
  const schema = digits ? { type: "long", logicalType } : { type: "int", logicalType: "date" };
  const { encode, decode } = avro("s", { schema, encoding: "datum", times: "number" });
  return decode?.(encode(time));
}

function isSame(read: unknown, expected: unknown): boolean {
  if (expected instanceof Branch) {
    const [name = "", ...rest] = Object.keys(Object(read));
    // If avsc can distinguish branches only by name, decoded values include the name, qualified by its namespace.
    const isNamed = name !== "" && rest.length === 0 && `.${name}`.endsWith(expected.name);
    return isSame(read, expected.value) || (isNamed && isSame((read as Record<string, unknown>)[name], expected.value));
  }
  if (Buffer.isBuffer(expected)) {
    return Buffer.isBuffer(read) && read.equals(expected);
  }
  if (typeof expected !== "object" || expected === null) {
    const isTime = typeof read === "string" && /\d-\d\d-\d\d/.test(read);
    return Object.is(isTime ? countOf(read) : read, expected);
  }
  const members = Object.entries(expected);
  return (
    typeof read === "object" &&
    read !== null &&
    Array.isArray(read) === Array.isArray(expected) &&
    Object.keys(read).length === members.length &&
    members.every(([name, inner]) => isSame((read as Record<string, unknown>)[name], inner))
  );
}

test("random values of random schemas round-trip in every encoding", { tags: "slow" }, async () => {
  const property = fc.property(choices, (replay) => {
    const random = replay();
    const { schema: type, generate } = samples(random)(3);
    // In a record, because a bare value in JSON can also be a datum.
    const schema = { type: "record", name: "Root", fields: [{ name: "value", type }] };
    for (const encoding of ["datum", "container", "json"] satisfies AvroEncoding[]) {
      const definition = JSON.stringify(schema);
      const { encode, decode, decodeWith } = anyAvro<unknown>("s", { schema: definition, encoding });
      for (let i = 0; i < 5; i++) {
        const { sent, read } = generate();
        const encoded = encode({ value: sent });
        // Also decode with the definition as a separate writer schema.
        for (const found of [decode?.(encoded), ...(decodeWith ? [decodeWith(definition)(encoded)] : [])]) {
          if (!isSame(Object(found).value, read)) {
            expect({ encoding, schema, found }).toEqual({ encoding, schema, sent });
          }
        }
      }
    }
  });
  await check(property, 150);
});
