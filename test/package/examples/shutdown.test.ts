// Runs the "Graceful shutdown" recipe of the manual with its own timeouts. The tests mostly wait, so they overlap.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { connect } from "node:net";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { startBroker } from "@danube-messaging/client/testing";
import { type TestContext, test } from "vitest";
import { executableOf } from "../../../scripts/runtimes.ts";
import { codeWith, docsBroker } from "../../support/doc-blocks.ts";
import { installRuntime } from "../versions/install.ts";

const recipe = codeWith("docs/publishing.md", "SIGTERM");
const evalArguments = { node: ["--input-type=module", "--eval"], deno: ["eval"], bun: ["--eval"] };
const runtimes = ["node", "deno", "bun"] as const;
const options = { concurrent: true, timeout: 60_000 };

async function startRecipe(
  runtime: (typeof runtimes)[number],
  onTestFinished: TestContext["onTestFinished"],
  executable = executableOf(runtime),
) {
  const broker = await startBroker();
  onTestFinished(() => broker[Symbol.asyncDispose]());
  const source = `${recipe.replace(docsBroker, String(broker.urls[0])).replace("listen(8080)", 'listen(0, "127.0.0.1")')}
    server.on("listening", () => console.log(String(server.address().port)));
    server.on("request", () => console.log("request"));
    process.once("SIGTERM", () => console.log("stopping"));`;
  const child = spawn(executable, [...evalArguments[runtime], source]);
  onTestFinished(() => void child.kill("SIGKILL"));
  const exited = once(child, "exit");
  let stderr = "";
  child.stderr.on("data", (chunk) => {
    stderr += chunk;
  });
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();

  async function nextLine(): Promise<string> {
    const { done, value } = await lines.next();
    if (done) {
      throw new Error(`the recipe exited early: ${stderr}`);
    }
    return value;
  }
  const port = Number(await nextLine());

  /** Sends half a request on a connection that only the server closes. Returns a function that sends the rest. */
  async function beginRequest(): Promise<() => Promise<string>> {
    const socket = connect(port, "127.0.0.1");
    const response = new Promise((settle) => socket.on("data", settle).on("error", settle).on("close", settle));
    socket.write("POST / HTTP/1.1\r\nHost: localhost\r\nConnection: keep-alive\r\nContent-Length: 2\r\n\r\na");
    await nextLine();
    return () => {
      socket.write("b");
      return response.then(String);
    };
  }

  async function terminate(): Promise<void> {
    child.kill("SIGTERM");
    await nextLine();
  }

  return { broker, beginRequest, terminate, exited, stderr: () => stderr };
}

for (const runtime of runtimes) {
  test(
    `${runtime}: responds with 503 and exits despite a broker outage and a stalled upload`,
    options,
    async ({ expect, onTestFinished }) => {
      const { broker, beginRequest, terminate, exited } = await startRecipe(runtime, onTestFinished);
      await broker.kill(0);
      const finish = await beginRequest();
      const response = finish();
      await beginRequest();
      await terminate();
      const deadline = sleep(25_000, "still running", { ref: false });
      expect(await response).toMatch(/^HTTP\/1.1 503/);
      expect(await Promise.race([exited, deadline])).toEqual([0, null]);
    },
  );
}

for (const runtime of runtimes) {
  test(
    `${runtime}: finishes active requests and closes keep-alive connections`,
    options,
    async ({ expect, onTestFinished }) => {
      const { beginRequest, terminate, exited, stderr } = await startRecipe(runtime, onTestFinished);
      const finishBefore = await beginRequest();
      expect(await finishBefore()).toMatch(/^HTTP\/1.1 202/);
      const finishAfter = await beginRequest();
      await terminate();
      // Gives a recipe that does not wait for the server time to close the client.
      await sleep(500);
      expect(await finishAfter()).toMatch(/^HTTP\/1.1 202.*connection: close/is);
      expect(await exited).toEqual([0, null]);
      expect(stderr()).not.toContain("drain timed out");
    },
  );
}

test.for(["2.0.0", "2.1.4", "2.7.14"])(
  "deno %s: exits with 0 before the drain timeout",
  { concurrent: true },
  async (version, { expect, onTestFinished }) => {
    const deno = await installRuntime("deno", version);
    const { beginRequest, terminate, exited, stderr } = await startRecipe("deno", onTestFinished, deno);
    const finish = await beginRequest();
    expect(await finish()).toMatch(/^HTTP\/1.1 202/);
    await terminate();
    const deadline = sleep(14_000, "still running", { ref: false });
    expect(await Promise.race([exited, deadline]), stderr()).toEqual([0, null]);
  },
);
