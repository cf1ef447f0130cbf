// A server that shuts down as described in docs/publishing.md. It queues messages while no broker is responding, then
// receives SIGTERM.
import { createServer } from "node:http";
import process from "node:process";
import { connect, type DanubeError } from "@danube-messaging/client";

const [brokers = "", timeoutMs = "", messages = ""] = process.argv.slice(2);
const danube = connect({ brokers: brokers.split(","), onEvent: () => {} });
const { send } = await danube.createProducer({ topic: "/default/sigterm", dispatch: "reliable" });
await send("works");
const server = createServer();
await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));

process.once("SIGTERM", async () => {
  console.log("stopping");
  server.close();
  await Promise.all([danube.close({ timeoutMs: Number(timeoutMs) }), danube.close()]);
  console.log("closed");
});

process.stdin.once("data", () => {
  process.stdin.destroy();
  const outcomes = new Map<string, number>();
  const record = ({ code, outcome }: DanubeError) => {
    const key = `${code} ${outcome}`;
    outcomes.set(key, (outcomes.get(key) ?? 0) + 1);
  };
  const sends = Array.from({ length: Number(messages) }, (_, i) => send(String(i)).catch(record));
  void Promise.all(sends).then(() => console.log(JSON.stringify(Object.fromEntries(outcomes))));
  console.log("queued");
});
console.log("ready");
