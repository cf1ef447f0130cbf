import { connect } from "@danube-messaging/client";
import { startBroker } from "@danube-messaging/client/testing";
import { messagesOf, save } from "../../record.mjs";

const broker = await startBroker({ generation: "0.19" });
const danube = connect({ brokers: broker.urls, onEvent() {} });
const [topic, deadLetter] = ["/default/orders", "/default/failed"];

const { send } = await danube.createProducer({ topic, dispatch: "reliable", partitions: 2 });
const billing = await danube.subscribe({ topic, subscription: "billing", deadLetter });
await send("with a generated ID", { key: "ada" });
await send("with its own ID", { key: "ada", deduplicationId: "order 7" });
const ids = [];
await billing.run(({ id }) => ids.push(id) && Promise.reject(new Error("no database")), { retries: 0, limit: 2 });
save("dead-letters.json", { ids, messages: messagesOf(broker, deadLetter) });

await danube.close();
await broker.close();
