import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { vi } from "vitest";
import { freePort, startProgram } from "../../support/external-programs.ts";
import { blockedRequestNotice, browserName, findBrowser, openPage, startBrowser } from "./browsers.ts";

/** A page in a browser of its own, which accepts the test certificates. */
export interface ScriptPage {
  readonly uncaught: readonly string[];
  /** Evaluates an expression whose result is a primitive, or a promise of one. */
  evaluate(expression: string): Promise<unknown>;
  close(): Promise<void>;
}

export async function openScriptPage(url: string): Promise<ScriptPage> {
  if (browserName === "Firefox") {
    return openInFirefox(url);
  }
  const browser = await startBrowser();
  const { page, uncaught } = await openPage(await browser.open(), url);
  return { uncaught, evaluate: (expression) => page.evaluate(expression), close: browser.close };
}

interface Evaluation {
  result?: { value?: unknown };
  exceptionDetails?: { text: string };
}

/** Uses WebDriver BiDi directly. Playwright has Firefox report every request, which takes most of its CPU time. */
async function openInFirefox(url: string): Promise<ScriptPage> {
  const profile = mkdtempSync(join(tmpdir(), "danube-firefox-"));
  const port = await freePort();
  const args = ["--headless", "--profile", profile, `--remote-debugging-port=${port}`];
  const firefox = await startProgram(findBrowser(), args, port, { hasChildren: true });
  // The port opens before the endpoint is registered.
  const socket = await vi.waitFor(() => connect(`ws://127.0.0.1:${port}/session`), 60_000);

  const uncaught: string[] = [];
  const commands: PromiseWithResolvers<unknown>[] = [];
  socket.onmessage = ({ data }) => {
    const { type, id, result, message, params } = JSON.parse(data);
    if (type === "success") {
      commands[id]?.resolve(result);
    } else if (type === "error") {
      commands[id]?.reject(new Error(message));
    } else if (params.type === "javascript" && params.level === "error" && !blockedRequestNotice.test(params.text)) {
      uncaught.push(params.text);
    }
  };

  function send<Result>(method: string, params: object): Promise<Result> {
    const command = Promise.withResolvers<unknown>();
    socket.send(JSON.stringify({ id: commands.length, method, params }));
    commands.push(command);
    return command.promise as Promise<Result>;
  }

  await send("session.new", { capabilities: { alwaysMatch: { acceptInsecureCerts: true } } });
  const { context } = await send<{ context: string }>("browsingContext.create", { type: "tab" });
  await send("session.subscribe", { events: ["log.entryAdded"], contexts: [context] });
  await send("browsingContext.navigate", { context, url, wait: "complete" });
  return {
    uncaught,
    async evaluate(expression) {
      const params = { expression, target: { context }, awaitPromise: true };
      const { result, exceptionDetails } = await send<Evaluation>("script.evaluate", params);
      if (!result) {
        throw new Error(exceptionDetails?.text);
      }
      return result.value;
    },
    async close() {
      socket.close();
      await firefox.end();
      rmSync(profile, { recursive: true, force: true, maxRetries: 3 });
    },
  };
}

function connect(url: string): Promise<WebSocket> {
  return new Promise((resolve, reject) => {
    const socket = new WebSocket(url);
    socket.onopen = () => resolve(socket);
    socket.onerror = () => reject(new Error(`cannot connect to ${url}`));
  });
}
