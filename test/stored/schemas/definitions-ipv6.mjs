// The schemas whose registered definitions are in definitions-ipv6.json, each with a valid input and its output.
import { z } from "zod";

const address = "::ffff:192.0.2.1";
const network = "::ffff:192.0.2.0/120";

/** Each row is `[schema, input of the field, output of the field]`. */
export const schemas = {
  "zod-ipv6": [z.object({ field: z.ipv6() }), address, address],
  "zod-cidrv6": [z.object({ field: z.cidrv6() }), network, network],
};
