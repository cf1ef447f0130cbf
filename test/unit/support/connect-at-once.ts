import { fullBuild } from "../../../src/client/builds/full.ts";
import { connectWith } from "../../../src/client/create-client.ts";
import type { Danube } from "../../../src/client/danube.ts";
import type { ConnectOptions } from "../../../src/client/options.ts";
import { adapted } from "../../../src/transport/connect/translate.ts";
import { nodeTransports } from "../../../src/transport/tables/node.ts";

/** Like `connect`, but creates a custom transport synchronously, because modules cannot load under virtual time. */
export function connectAtOnce(options: ConnectOptions): Danube {
  return connectWith(options, fullBuild({ ...nodeTransports, adapt: adapted }));
}
