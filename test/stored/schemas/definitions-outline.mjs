// The schemas whose registered definitions are in definitions-outline.json, each with a valid input and its output.
import { type } from "arktype";
import { z } from "zod";

const event = (name) => z.object({ type: z.literal(name) });
const { node } = type.module({ node: { field: "string | null", "next?": "node" } });

/** Each row is `[schema, input of the field, output of the field]`. */
export const schemas = {
  "zod-nullable": [z.object({ field: z.int().nullable() }), 1, 1],
  "zod-events": [
    z.object({ field: z.discriminatedUnion("type", [event("placed"), event("paid")]) }),
    { type: "paid" },
    { type: "paid" },
  ],
  "arktype-cycle": [node, "a", "a"],
};
