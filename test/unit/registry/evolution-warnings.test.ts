import { expect, test } from "vitest";
import { json } from "../../../src/entries/main.ts";
import { createFixture } from "../../support/fixture.ts";

const schemaFor = (type: string) => ({ type: "object", properties: { a: { type: "array", items: { type } } } });

test.each([
  ["integer", undefined, /^SCHEMA_DIFFERS .* at \/properties\/a\/items\/type: consumers of that version can read/],
  ["string", undefined, /^SCHEMA_DIFFERS .* may fail .*a\[\]: written as string, read as number/],
  ["number", "evolve", /^$/],
] as const)(
  "reports the impact of changing array items from number to %s (register: %s)",
  async (type, register, warning) => {
    const { danube } = await createFixture();
    await danube.schemas.register("s", { type: "json_schema", definition: schemaFor("number") });
    await danube.createProducer({ topic: "/default/t", schema: json("s", { schema: schemaFor(type), register }) });
    expect(
      danube
        .status()
        .warnings.map(({ code, message }) => `${code} ${message}`)
        .join(),
    ).toMatch(warning);
  },
);
