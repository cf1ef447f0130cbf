import { type ChildProcess, spawn } from "node:child_process";
import { EventEmitter, once } from "node:events";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { fileURLToPath } from "node:url";
import type { PoolOptions, PoolRunnerInitializer, PoolWorker } from "vitest/node";
import { commandOf, type Runtime } from "../../../scripts/runtimes.ts";
import { onMessages, postMessage } from "./channel.ts";

const workerFile = fileURLToPath(new URL("worker.ts", import.meta.url));

/** A vitest pool that executes each test file in a process of Deno or Bun. */
export function runtimePool(runtime: Runtime): PoolRunnerInitializer {
  return { name: runtime, createPoolWorker: (options) => createWorker(runtime, options) };
}

function createWorker(runtime: Runtime, { env }: PoolOptions): PoolWorker {
  const events = new EventEmitter();
  let child: ChildProcess;
  let exited: Promise<unknown>;
  let socket: Socket;

  return {
    name: runtime,
    on: (event, listener) => void events.on(event, listener),
    off: (event, listener) => void events.off(event, listener),
    send: (message) => postMessage(socket, message),
    deserialize: (message) => message,
    async start() {
      const server = createServer().unref().listen(0, "127.0.0.1");
      await once(server, "listening");
      const [command, ...args] = commandOf(runtime);
      const { port } = server.address() as AddressInfo;
      child = spawn(command, [...args, workerFile, String(port)], { env, stdio: ["ignore", "inherit", "inherit"] });
      exited = once(child, "exit").then(([code, signal]) => events.emit("exit", code, signal));
      const failed = exited.then(() => Promise.reject(new Error(`${runtime} exited before it connected to vitest`)));
      [socket] = await Promise.race([once(server, "connection"), failed]);
      server.close();
      // A broken connection is reported by the exit of the process.
      socket.on("error", () => {});
      onMessages(socket, (message) => events.emit("message", message));
    },
    async stop() {
      child.kill("SIGKILL");
      await exited;
    },
  };
}
