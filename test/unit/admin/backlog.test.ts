import { expect, onTestFinished, test } from "vitest";
import { connectAdmin } from "../../../src/entries/admin.ts";
import { connect } from "../../../src/entries/main.ts";
import { startBroker } from "../../../src/entries/testing.ts";
import { connectProxy } from "../../support/connect-proxy.ts";

// The figures are tested in test/simulation/admin/backlog.test.ts.

test("reads the metrics through the proxy, at the mapped address", async () => {
  const topic = "/default/orders";
  await using broker = await startBroker({ metrics: true });
  await using danube = connect({ brokers: broker.urls });
  const { send } = await danube.createProducer({ topic, subscriptions: [{ name: "billing" }] });
  await send("order");
  const proxy = await connectProxy(({ target }) => Number(target.split(":").at(-1)));
  onTestFinished(proxy.close);
  const { port } = new URL(String(broker.metricsUrls[0]));
  await using admin = connectAdmin({
    url: broker.adminUrl,
    proxy: `http://127.0.0.1:${proxy.port}`,
    mapBrokerUrl: (url) => url.replace(`127.0.0.1:${port}`, `localhost:${port}`),
  });
  expect(await admin.subscriptions.backlog(topic)).toMatchObject([{ estimate: 1, published: 1 }]);
  expect(proxy.requests.map(({ target }) => target)).toContain(`localhost:${port}`);
});
