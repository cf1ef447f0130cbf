import { connect, json } from "@danube-messaging/client";
import { startBroker } from "@danube-messaging/client/testing";
import { save } from "../../record.mjs";
import { schemas } from "./standard-schemas.mjs";

const broker = await startBroker({ generation: "0.19" });
const danube = connect({ brokers: broker.urls, onEvent() {} });

const stored = {};
for (const [subject, [schema, field]] of Object.entries(schemas)) {
  const topic = `/default/${subject}-topic`;
  await (await danube.createProducer({ topic, schema: json(subject, { schema }) })).send({ field });
  stored[subject] = {
    definition: (await danube.schemas.latest(subject)).definition,
    text: broker.messages(topic)[0].text,
  };
}
save("definitions.json", stored);

await danube.close();
await broker.close();
