import { EdgeRuntime } from "edge-runtime";
import { bundle, withEntry } from "../../support/bundle.ts";
import { serveWorker } from "../workers/workerd.ts";
import { serveWorkerd } from "./workerd-process.ts";

export type HostName = "miniflare" | "workerd" | "edge-runtime";

/** The build under test: the full client, or the publish-only build. */
export type Entry = "full" | "small";

/** A runtime that hosts the case runner. */
export interface Host {
  /** Sends `order` as a JSON request, and returns the parsed response. */
  request<A>(order: unknown): Promise<A>;
  /** Returns uncaught errors and errors that the runtime logged. */
  problems(): Promise<string[]>;
  close(): Promise<void>;
}

const resolveUrl = (file: string) => new URL(file, import.meta.url);
// avsc requires Node modules, which neither runtime has.
const noAvro = { "@danube-messaging/client/avro": resolveUrl("no-avro.ts") };
async function worker(entry: Entry) {
  const all = entry === "full" ? {} : withEntry("edge");
  return (await bundle(resolveUrl("worker.ts"), "workerd", { ...all, ...noAvro })).code;
}
async function edgeFunction(entry: Entry) {
  const all = entry === "full" ? withEntry("web-full") : {};
  return (await bundle(resolveUrl("function.ts"), "edge-light", { ...all, ...noAvro })).code;
}

/** Where the cases run. */
export const hosts: Readonly<Record<HostName, (entry: Entry) => Promise<Host>>> = {
  miniflare: async (entry) => serveWorker(await worker(entry)),
  workerd: async (entry) => serveWorkerd(await worker(entry)),
  "edge-runtime": async (entry) => serveFunction(await edgeFunction(entry)),
};

function serveFunction(initialCode: string): Host {
  const runtime = new EdgeRuntime({ initialCode });
  const fetch = async (init: { method: string; body?: string }) => {
    const response = await runtime.dispatchFetch("http://function.test/", init);
    return JSON.parse(await response.text());
  };
  return {
    request: (order) => fetch({ method: "POST", body: JSON.stringify(order) }),
    problems: () => fetch({ method: "GET" }),
    // The runtime is in this process, so there is nothing to stop.
    async close() {},
  };
}
