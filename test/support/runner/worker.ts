// The entry point of a vitest worker that pool.ts starts. Its argument is the port on which the pool listens.
import { EventEmitter } from "node:events";
import { connect } from "node:net";
import process from "node:process";
import { init, runBaseTests, setupEnvironment } from "vitest/worker";
import { onMessages, postMessage } from "./channel.ts";

// Vitest replaces process.exit while tests run.
const exit = process.exit.bind(process);
const requests = new EventEmitter();
const socket = connect(Number(process.argv[2]), "127.0.0.1");
socket.once("close", () => exit(1));
onMessages(socket, (message) => requests.emit("message", message));

init({
  post: (message) => postMessage(socket, message),
  on: (listener) => void requests.on("message", listener),
  off: (listener) => void requests.off("message", listener),
  runTests: (state, traces) => runBaseTests("run", state, traces),
  collectTests: (state, traces) => runBaseTests("collect", state, traces),
  setup: setupEnvironment,
});
