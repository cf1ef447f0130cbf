import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { assert, expect, test } from "vitest";
import { connectAdmin } from "../../../src/entries/admin.ts";
import { connect, json } from "../../../src/entries/main.ts";
import { startBroker } from "../../../src/entries/testing.ts";
import { blocksOf } from "../../support/doc-blocks.ts";
import { runCommands } from "./run-commands.ts";

const topic = "/shop/orders";
const deadLetter = "/shop/dead-orders";
const subject = "shop-orders-value";
const recipe = blocksOf("docs/production.md", "sh").find(({ code }) => code.includes(topic));
assert(recipe);

test("the deployment recipe sets the failure policy before it creates the subscription", () => {
  expect(recipe.code.match(/(?<=subscriptions )\w+(?= \/shop\/orders)/g)).toEqual(["policy", "create"]);
});

for (const generation of ["0.15", "0.19"] as const) {
  test(`the deployment recipe creates all that a service needs, and can be repeated, on ${generation}`, async () => {
    using folder = mkdtempDisposableSync(join(tmpdir(), "deployment-"));
    await using broker = await startBroker({ generation, autoCreateTopics: false });
    await using admin = connectAdmin(broker.adminUrl);
    await using danube = connect({ brokers: broker.urls, onEvent() {} });
    const schema = json(subject, { register: false });

    await runCommands(broker, folder.path, recipe);
    const { send } = await danube.createProducer({ topic, schema });
    await send({ id: "invalid" });
    await runCommands(broker, folder.path, recipe);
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
