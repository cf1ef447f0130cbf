import process from "node:process";
import { startBroker } from "@danube-messaging/client/testing";

// A broker process that blocks for a requested number of milliseconds, or reports its message count.

const broker = await startBroker();
const notifyParent = (message: unknown) => new Promise((resolve) => process.send?.(message, resolve));
process.on("message", async (message) => {
  if (message === "count") {
    await notifyParent(broker.messages("/default/held-up").length);
    return;
  }
  await notifyParent(message);
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, Number(message));
});
await notifyParent(broker.urls);
