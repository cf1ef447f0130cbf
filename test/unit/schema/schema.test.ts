import { describe, expect, test } from "vitest";
import { connect, ownSchema } from "../../../src/entries/main.ts";
import { connect as connectSmall } from "../../../src/entries/web.ts";
import { refusingPort } from "../../support/refusing-port.ts";

const encode = () => new Uint8Array(0);

// No call is ever made to this address.
const brokers = `http://127.0.0.1:${await refusingPort()}`;
const topic = "/default/t";

describe("custom schema validation", () => {
  test.each<[string, object]>([
    ["subject", { subject: "/a" }],
    ["subject", { subject: "" }],
    ["version", { version: 0 }],
    ["version", { version: "newest" }],
    ["version.min", { version: { min: 1.5 } }],
    ["register", { register: true }],
    ["schema.type", { type: "xml" }],
    ["schema.definition", { definition: "" }],
    ["schema.exact", { exact: "yes" }],
    ["schema.decode", { decode: "utf-8" }],
    ["schema.prepare", { prepare: true }],
  ])("throws a TypeError that names %s for the invalid custom schema %o", async (name, invalid) => {
    const schema = { subject: "s", encode, ...invalid };
    const expectedError = expect.objectContaining({
      constructor: TypeError,
      message: expect.stringContaining(`"${name}"`),
    });
    await expect(connect(brokers).createProducer({ topic, schema })).rejects.toEqual(expectedError);
    await expect(connectSmall(brokers).createProducer({ topic, schema: ownSchema(schema) })).rejects.toEqual(
      expectedError,
    );
  });
});
