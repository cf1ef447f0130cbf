import process from "node:process";
import { type ConnectOptions, connect } from "@danube-messaging/client";

// Sends messages with a 1 s send or attempt timeout, then blocks the event loop for 2 s while the responses arrive.

const [brokers = "", topic = "", mode] = process.argv.slice(2);
const intercepted: Partial<ConnectOptions> = {
  interceptors: [(next) => (request) => next(request)],
  attemptTimeoutMs: 1_000,
};
const baseOptions: Partial<ConnectOptions> = { sendTimeoutMs: 1_000 };
const danube = connect({ brokers, onEvent() {}, ...(mode === "intercepted" ? intercepted : baseOptions) });
const { send } = await danube.createProducer({ topic, order: "none" });
await send("before", { timeoutMs: 60_000 });
const sent = Array.from({ length: 20 }, (_, i) => send(String(i)));
const compute = () => void Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 2_000);
// Block in the check phase, so that timers run before socket I/O afterwards.
setTimeout(() => setImmediate(compute), 100);
const results = await Promise.allSettled(sent);
const failed = results.flatMap((result) => (result.status === "rejected" ? String(result.reason) : []));
console.log([`${results.length - failed.length} acknowledged`, ...failed].join("\n"));
await danube.close({ timeoutMs: 0 });
