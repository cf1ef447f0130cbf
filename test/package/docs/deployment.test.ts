import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { assert, expect, test } from "vitest";
import { type Admin, connectAdmin, deployTopic } from "../../../src/entries/admin.ts";
import { connect, type Danube, defineTopic, json } from "../../../src/entries/main.ts";
import { startBroker } from "../../../src/entries/testing.ts";
import { blocksOf, codeWith } from "../../support/doc-blocks.ts";
import { runCommands } from "./run-commands.ts";

const topic = "/shop/orders";
const deadLetter = "/shop/dead-orders";
const subject = "shop-orders-value";
const block = blocksOf("docs/cli.md", "sh").find(({ code }) => code.includes("/depot/orders"));
assert(block);
const recipe = { ...block, code: block.code.replaceAll("depot", "shop") };

test("the deployment recipe sets the failure policy before it creates the subscription", () => {
  expect(recipe.code.match(/(?<=subscriptions )\w+(?= \/shop\/orders)/g)).toEqual(["policy", "create"]);
});

/** Runs the job of docs/production.md, whose imports are the functions that it needs. */
async function runJob(danube: Danube, admin: Admin): Promise<void> {
  const scope = { danube, admin, defineTopic, deployTopic, json, orderSchema: {}, console: { log() {} } };
  const code = codeWith("docs/production.md", "deployTopic(").replaceAll(/^import .*/gm, "");
  await new Function(...Object.keys(scope), `return (async () => {${code}})()`)(...Object.values(scope));
}

for (const way of ["the CLI", "deployTopic"]) {
  test(`${way} creates all that a service needs, and can be repeated`, async () => {
    using folder = mkdtempDisposableSync(join(tmpdir(), "deployment-"));
    await using broker = await startBroker({ autoCreateTopics: false });
    await using admin = connectAdmin(broker.adminUrl);
    await using danube = connect({ brokers: broker.urls, onEvent() {} });
    const schema = json(subject, { register: false });
    const deploy = () => (way === "the CLI" ? runCommands(broker, folder.path, recipe) : runJob(danube, admin));

    await deploy();
    const { send } = await danube.createProducer({ topic, schema });
    await send({ id: "invalid" });
    await deploy();
    expect(await danube.schemas.versions(subject)).toHaveLength(1);
    expect(await admin.subscriptions.failurePolicy(topic, "billing")).toMatchObject({ ackTimeoutMs: 600_000 });

    const orders = await danube.subscribe({ topic, subscription: "billing", deadLetter });
    const running = orders.run(
      (order) => (order.text().includes("invalid") ? Promise.reject(new Error("invalid")) : order.reply("billed")),
      { retries: 0, limit: 2 },
    );
    const requester = await danube.createRequester({ topic, schema });
    expect((await requester.request({ id: "o-1" })).text()).toBe("billed");
    await running;
    expect(broker.messages(deadLetter).map(({ text }) => text)).toEqual(['{"id":"invalid"}']);
  });
}
