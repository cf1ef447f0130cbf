// Opens every path, and waits for the end of its input. Then it makes the calls, closes, and must exit unaided.
import { registerHooks } from "node:module";
import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import { connect, type TransportName } from "@danube-messaging/client";
import { createDraft } from "./draft.ts";
import { paths } from "./paths.ts";
import { modules } from "./real-world.ts";
import type { App } from "./world.ts";

// The NestJS package has no installed copy of its peer dependency.
const clientUrl = import.meta.resolve("@danube-messaging/client");
registerHooks({
  resolve: (name, context, next) => next(name === "@danube-messaging/client" ? clientUrl : name, context),
});

const [transport, url] = process.argv.slice(2) as [TransportName, string];
const options = { brokers: url, mapBrokerUrl: () => url, transport, onEvent() {} };
const danube = connect(options);
const createProducer = (topic: string) => danube.createProducer({ topic, dispatch: "reliable" });
const calls: (() => Promise<unknown>)[] = [];
// The NestJS client logs each failed event.
console.error = () => {};

for (const [index, path] of Object.values(paths).entries()) {
  const app: App = {
    modules,
    // Limits the `close()` of the NestJS client.
    options: { ...options, createTimeoutMs: 1_000 },
    events: [],
    topic: `/default/${index}-results`,
    jobs: `/default/${index}-jobs`,
    publish: async (topic, payload, rest) => void (await (await createProducer(topic)).send(payload, rest)),
    sleep,
  };
  const sender = await path.open(app, danube);
  const draft = createDraft(app, "original");
  await sender.prepare?.(draft);
  calls.push(() => Promise.allSettled([sender.call(draft), sleep(100).then(() => sender.client?.close())]));
}

console.log("ready");
await process.stdin.toArray();
await Promise.all([...calls.map((call) => call()), sleep(100).then(() => danube.close({ timeoutMs: 500 }))]);
setTimeout(() => {
  console.warn("still running because of", process.getActiveResourcesInfo());
  process.exit(1);
}, 5_000).unref();
