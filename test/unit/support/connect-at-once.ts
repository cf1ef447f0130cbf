import { createClient } from "../../../src/client.ts";
import type { Danube } from "../../../src/danube.ts";
import { fullParts } from "../../../src/full-parts.ts";
import type { ConnectOptions } from "../../../src/options.ts";
import { adapted } from "../../../src/transport/connect/translate.ts";
import { nodeTransports } from "../../../src/transport/tables/node.ts";

/** As `connect`, with a transport of the user's made at once: where time is the test's own, nothing can be loaded meanwhile. */
export function connectAtOnce(options: ConnectOptions): Danube {
  return createClient(options, fullParts({ ...nodeTransports, adapt: adapted }, {}));
}
