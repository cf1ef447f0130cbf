import { isWorkerd } from "../lib/runtime-version.ts";
import type { Build } from "./builds/build.ts";
import { connectWith } from "./create-client.ts";
import type { Danube } from "./danube.ts";
import type { ConnectArgument } from "./options.ts";
import { captureRequest } from "./workers/current-request.ts";
import { connectShared } from "./workers/shared-client.ts";

/**
 * Implements `connect` for the entry points that are not meant for Workers. Frameworks such as Next.js bundle them into
 * a Worker anyway, where requests cannot share a connection or a promise.
 */
export function connectOnHost(argument: ConnectArgument, build: Build): Danube {
  return isWorkerd && "WebSocketPair" in globalThis
    ? connectShared(argument, build, captureRequest)
    : connectWith(argument, build);
}
