import { fileURLToPath } from "node:url";
import { type Bundle, bundle as bundleFor } from "../../support/bundle.ts";

const certificates = new URL("../../support/certs/", import.meta.url);

/** A Worker in workerd. */
export interface Worker {
  /** Sends `order` as a JSON request, and returns the parsed response. */
  request<A>(order: unknown, signal?: AbortSignal): Promise<A>;
  /** Sends a GET request, and returns the parsed response. */
  get<A>(path: string): Promise<A>;
  /** Returns uncaught errors and errors that workerd logged. */
  problems(): Promise<string[]>;
  close(): Promise<void>;
}

/** Bundles a file in this folder for Workers. */
export function bundle(file: string): Promise<Bundle> {
  return bundleFor(new URL(file, import.meta.url), "workerd");
}

/** Bindings, as miniflare options. */
interface Bindings {
  durableObjects?: Record<string, string>;
  kvNamespaces?: string[];
  compatibilityFlags?: string[];
  bindings?: Record<string, string>;
}

/** Starts workerd with a Worker from this folder. It trusts the test CA. */
export async function startWorker(file: string, bindings: Bindings = {}): Promise<Worker> {
  return serveWorker((await bundle(file)).code, bindings);
}

/** Starts workerd with a Worker, in miniflare. */
export async function serveWorker(code: string, bindings: Bindings = {}): Promise<Worker> {
  // miniflare reads this variable when it is imported.
  process.env["NODE_EXTRA_CA_CERTS"] = fileURLToPath(new URL("ca.pem", certificates));
  const { convertV4MiniflareOptions, Miniflare } = await import("miniflare");
  let errorOutput = "";
  const miniflare = new Miniflare(
    convertV4MiniflareOptions({
      modules: true,
      script: code,
      compatibilityDate: "2026-07-01",
      ...bindings,
      handleStructuredLogs({ message }) {
        errorOutput += `${message}\n`;
      },
    }),
  );
  await miniflare.ready;
  const fetch = async (init: { method: string; body?: string; signal?: AbortSignal }, path = "/") => {
    const response = await miniflare.dispatchFetch(`http://worker.test${path}`, init);
    const text = await response.text();
    if (!response.ok) {
      throw new Error(`the Worker responded with ${response.status}: ${text}`);
    }
    return JSON.parse(text);
  };
  return {
    request: (order, signal) => fetch({ method: "POST", body: JSON.stringify(order), ...(signal && { signal }) }),
    get: (path) => fetch({ method: "GET" }, path),
    async problems() {
      // workerd also logs failed connections, which are not errors in the Worker.
      const lines = errorOutput
        .split("\n")
        .filter((line) => /uncaught|unhandled|promise|hang|hung|different request/i.test(line));
      return [...((await fetch({ method: "GET" })) as string[]), ...lines];
    },
    close: () => miniflare.dispose(),
  };
}
