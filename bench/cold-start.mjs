// Usage: cold-start.mjs ENTRY URL TRANSPORT TOPIC, where ENTRY is the entry point of the library. Prints the
// milliseconds from process start to the first acknowledged message, as measured by the process. Written in JavaScript,
// so that Node does no type stripping that users would not need.
import process from "node:process";

const [entry, url, transport, topic] = process.argv.slice(2);
const { connect } = await import(entry);
const danube = connect({ brokers: [url], transport, onEvent() {} });
const { send } = await danube.createProducer({ topic, dispatch: "reliable" });
await send("hello");
console.log(performance.now());
await danube.close();
