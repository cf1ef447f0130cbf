// Usage: cold-start.mjs URL TRANSPORT TOPIC. Prints the milliseconds from process start to the first acknowledged
// message, as measured by the process. Written in JavaScript, so that Node does no type stripping that users would not
// need.
import { connect } from "@danube-messaging/client";

const [url, transport, topic] = globalThis.Deno?.args ?? process.argv.slice(2);
const danube = connect({ brokers: [url], transport, onEvent() {} });
const { send } = await danube.createProducer({ topic, dispatch: "reliable" });
await send("hello");
console.log(performance.now());
await danube.close();
