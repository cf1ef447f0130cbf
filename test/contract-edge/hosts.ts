import { EdgeRuntime } from "edge-runtime";
import { bundle, withEntry } from "../bundle.ts";
import { serveWorker } from "../workers/workerd.ts";
import { serveWorkerd } from "./workerd-itself.ts";

export type HostName = "miniflare" | "workerd" | "edge-runtime";

/** How much of the package: all of it, or what its name alone leads to. */
export type Entry = "full" | "small";

/** A runtime that serves what runs the cases. */
export interface Host {
  /** Has a request served, with the JSON of `order`, and gives the JSON of the answer. */
  ask<A>(order: unknown): Promise<A>;
  /** What nobody caught in it, and what the runtime has to complain about. */
  problems(): Promise<string[]>;
  close(): Promise<void>;
}

const here = (file: string) => new URL(file, import.meta.url);
// Node's modules, which avsc wants, are neither here nor there.
const noAvro = { "@danube-messaging/client/avro": here("no-avro.ts") };
async function worker(entry: Entry) {
  const all = entry === "full" ? {} : withEntry("edge");
  return (await bundle(here("worker.ts"), "workerd", { ...all, ...noAvro })).code;
}
async function edgeFunction(entry: Entry) {
  const all = entry === "full" ? withEntry("web-full") : {};
  return (await bundle(here("function.ts"), "edge-light", { ...all, ...noAvro })).code;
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
    ask: (order) => fetch({ method: "POST", body: JSON.stringify(order) }),
    problems: () => fetch({ method: "GET" }),
    // It lives in this process.
    async close() {},
  };
}
