// Uses each browser's own protocol. Playwright has the browser report every request, which takes most of its CPU time.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { vi } from "vitest";
import { freePort, startProgram } from "../../support/external-programs.ts";
import { blockedRequestNotice, browserName, findBrowser } from "./browsers.ts";

/** A page in a browser of its own, which accepts the test certificates. */
export interface ScriptPage {
  readonly uncaught: readonly string[];
  /** Evaluates an expression whose result is a primitive, or a promise of one. */
  evaluate(expression: string): Promise<unknown>;
  close(): Promise<void>;
}

interface Evaluation {
  result?: { value?: unknown };
  exceptionDetails?: object;
}

type Evaluate = (expression: string) => Promise<Evaluation>;

/** The port opens before the browser serves its endpoint. */
const startTimeoutMs = 60_000;

export async function openScriptPage(url: string): Promise<ScriptPage> {
  const profile = mkdtempSync(join(tmpdir(), "danube-browser-"));
  const port = await freePort();
  const { flags, open } = {
    Firefox: { flags: ["--profile", profile], open: openWithBiDi },
    Chromium: {
      flags: [
        `--user-data-dir=${profile}`,
        "--no-sandbox",
        "--disable-dev-shm-usage",
        "--disable-background-networking",
        "--ignore-certificate-errors",
      ],
      open: openWithDevTools,
    },
  }[browserName];
  const args = ["--headless", `--remote-debugging-port=${port}`, ...flags];
  const browser = await startProgram(findBrowser(), args, port, { hasChildren: true });
  const uncaught: string[] = [];
  const evaluate = await open(port, url, uncaught);
  return {
    uncaught,
    async evaluate(expression) {
      const { result, exceptionDetails } = await evaluate(expression);
      if (exceptionDetails) {
        throw new Error(JSON.stringify(exceptionDetails));
      }
      return result?.value;
    },
    async close() {
      await browser.end();
      rmSync(profile, { recursive: true, force: true, maxRetries: 3 });
    },
  };
}

async function openWithBiDi(port: number, url: string, uncaught: string[]): Promise<Evaluate> {
  const { send, on } = await vi.waitFor(() => connect(`ws://127.0.0.1:${port}/session`), startTimeoutMs);
  on("log.entryAdded", ({ type, level, text }: { type: string; level: string; text: string }) => {
    if (type === "javascript" && level === "error" && !blockedRequestNotice.test(text)) {
      uncaught.push(text);
    }
  });
  await send("session.new", { capabilities: { alwaysMatch: { acceptInsecureCerts: true } } });
  const { context } = await send<{ context: string }>("browsingContext.create", { type: "tab" });
  await send("session.subscribe", { events: ["log.entryAdded"], contexts: [context] });
  await send("browsingContext.navigate", { context, url, wait: "complete" });
  return (expression) => send("script.evaluate", { expression, target: { context }, awaitPromise: true });
}

async function openWithDevTools(port: number, url: string, uncaught: string[]): Promise<Evaluate> {
  const createTab = async () => (await fetch(`http://127.0.0.1:${port}/json/new`, { method: "PUT" })).json();
  const tab = (await vi.waitFor(createTab, startTimeoutMs)) as { webSocketDebuggerUrl: string };
  const { send, on } = await connect(tab.webSocketDebuggerUrl);
  const evaluate: Evaluate = (expression) => send("Runtime.evaluate", { expression, awaitPromise: true });
  on("Runtime.exceptionThrown", (event) => uncaught.push(JSON.stringify(event)));
  await send("Runtime.enable", {});
  await send("Page.navigate", { url });
  const isLoaded = 'location.href !== "about:blank" && document.readyState === "complete"';
  await vi.waitUntil(async () => (await evaluate(isLoaded)).result?.value, startTimeoutMs);
  return evaluate;
}

/** Both protocols exchange numbered commands and named events. The connection ends with the browser. */
async function connect(url: string) {
  const socket = new WebSocket(url);
  await new Promise((resolve, reject) => {
    socket.onopen = resolve;
    socket.onerror = () => reject(new Error(`cannot connect to ${url}`));
  });
  const commands: PromiseWithResolvers<unknown>[] = [];
  const listeners = new Map<string, (event: never) => void>();
  socket.onmessage = ({ data }) => {
    const { id, result, method, params } = JSON.parse(data);
    if (method) {
      listeners.get(method)?.(params as never);
    } else if (result) {
      commands[id]?.resolve(result);
    } else {
      commands[id]?.reject(new Error(data));
    }
  };
  return {
    on: (method: string, listener: (event: never) => void) => listeners.set(method, listener),
    send<Result>(method: string, params: object): Promise<Result> {
      const command = Promise.withResolvers<unknown>();
      socket.send(JSON.stringify({ id: commands.length, method, params }));
      commands.push(command);
      return command.promise as Promise<Result>;
    },
  };
}
