import process from "node:process";
import { type ConnectOptions, connect } from "@danube-messaging/client";

// Calls ready() in a separate process, because a runtime loads its trusted CAs at startup.

const [options = "{}"] = process.argv.slice(2);
const danube = connect({ onEvent: () => {}, ...(JSON.parse(options) as ConnectOptions) });
const result = await danube.ready().then(
  () => "ready",
  (error: { code: string; message: string }) => `${error.code}: ${error.message}`,
);
console.log(result);
await danube.close();
