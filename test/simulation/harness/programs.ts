import { createRequire } from "node:module";
import type * as net from "node:net";
import { fileURLToPath } from "node:url";
import type { DescFile } from "@bufbuild/protobuf";
import type * as codegen from "@bufbuild/protobuf/codegenv2";
import type { BuildOptions, Plugin } from "esbuild";
import type * as nest from "../../../packages/nestjs/src/index.ts";
import type * as admin from "../../../src/entries/admin.ts";
import type * as avro from "../../../src/entries/avro.ts";
import type * as main from "../../../src/entries/main.ts";
import type * as testing from "../../../src/entries/testing.ts";
import type * as start from "../../../src/testing/start.ts";
import type { ConnectTransport } from "../../../src/transport/connect/adapter.ts";
import { compileBundle } from "./compile-bundle.ts";
import { type Globals, globalNames } from "./globals.ts";

/** The exports of the package, as one process has loaded them. */
export type ClientModules = typeof main &
  typeof admin &
  typeof avro &
  Pick<typeof testing, "openReader"> & {
    importNest(): Promise<typeof nest>;
    /** The in-memory network, for proxies. */
    net: Pick<typeof net, "connect" | "createServer">;
    /** Creates a Connect transport on the process's link, for plain gRPC calls and custom transports. */
    createTransport(url: string): ConnectTransport;
    /** `connect` as in a Worker, with a separate client for each value that `currentRequest` returns. */
    connectInWorker(
      options: main.ConnectOptions,
      currentRequest: () => unknown,
      waitUntil?: (work: Promise<unknown>) => void,
    ): main.Danube;
  };
type BrokerModules = typeof start;

/** Evaluates a bundle with its own module state. `net` replaces `node:net`. */
export type Program<T> = (globals: Globals, net: object) => T;

export interface Programs {
  readonly client: Program<ClientModules>;
  readonly broker: Program<BrokerModules>;
}

let current: Promise<Programs> | undefined;
let broker: Promise<Program<BrokerModules>> | undefined;

/** Bundles the unmodified sources, once per test file. */
export function currentPrograms(): Promise<Programs> {
  current ??= buildPrograms();
  return current;
}

/** Bundles the sources. `plugins` can modify the client. */
export async function buildPrograms(plugins: Plugin[] = []): Promise<Programs> {
  const client = `
    export * from "./entries/main.ts";
    export * from "./entries/admin.ts";
    export * from "./entries/avro.ts";
    export { openReader } from "./testing/utilities/open-reader.ts";
    export const importNest = () => import("../packages/nestjs/src/index.ts");
    export * as net from "node:net";
    import { dialNode } from "./transport/dial/node.ts";
    import { socketConnect } from "./transport/socket/intercepted.ts";
    export const createTransport = (url) => socketConnect(dialNode)(url, { interceptors: [] });
    import { fullBuild } from "./client/builds/full.ts";
    import { connectShared } from "./client/workers/shared-client.ts";
    import { nodeTransports } from "./transport/tables/node.ts";
    export const connectInWorker = (options, currentRequest, waitUntil) =>
      connectShared(options, fullBuild(nodeTransports), () => {
        const request = currentRequest();
        return () => request === currentRequest();
      }, waitUntil);`;
  broker ??= compile("broker", 'export * from "./testing/start.ts";', []);
  return { broker: await broker, client: await compile("client", client, plugins) };
}

const requireReal = createRequire(import.meta.url);

const realCodegen: typeof codegen = requireReal("@bufbuild/protobuf/codegenv2");
const descriptors = new Map<string, DescFile>();

/** Processes share the generated descriptors, whose parsing is half of their startup time. */
const sharedCodegen: typeof codegen = {
  ...realCodegen,
  fileDesc(encoded, imports) {
    const file = descriptors.get(encoded) ?? realCodegen.fileDesc(encoded, imports);
    descriptors.set(encoded, file);
    return file;
  },
};

async function compile<T>(name: string, contents: string, plugins: Plugin[]): Promise<Program<T>> {
  const options: BuildOptions = {
    stdin: { contents, resolveDir: fileURLToPath(new URL("../../../src", import.meta.url)) },
    platform: "node",
    format: "cjs",
    // Loading a module from disk would take real time.
    supported: { "dynamic-import": false },
    define: { "Math.random": "seededRandom" },
    alias: { "@danube-messaging/client": fileURLToPath(new URL("../../../src/entries/main.ts", import.meta.url)) },
    logLevel: "error",
    // These packages use neither timers nor randomness, so all processes can share them.
    external: ["@bufbuild/protobuf", "@cfworker/json-schema", "@connectrpc/connect-node", "@nestjs/*", "avsc", "rxjs"],
    plugins,
  };
  const evaluate = await compileBundle(name, options, ["module", "require", ...globalNames]);
  return (globals, net) => {
    const module = { exports: {} };
    const replaced: Record<string, unknown> = {
      "node:net": net,
      "node:process": globals.process,
      "@bufbuild/protobuf/codegenv2": sharedCodegen,
    };
    const load = (id: string) => replaced[id] ?? requireReal(id);
    Object.assign(globals.process as object, { getBuiltinModule: load });
    evaluate(module, load, ...globalNames.map((key) => globals[key]));
    return module.exports as T;
  };
}
