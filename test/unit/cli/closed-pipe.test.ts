import { expect, test } from "vitest";
import { run } from "../../support/command.ts";
import { createFixture } from "../../support/fixture.ts";

test.each([
  ["EPIPE", 0],
  ["ENOSPC", 1],
])(
  "if a write fails with %s, consume exits with %i and keeps the message",
  { timeout: 60_000 },
  async (code, status) => {
    const { broker, danube } = await createFixture();
    const topic = "/default/sales";
    const { send } = await danube.createProducer({ topic, subscriptions: [{ name: "billing" }] });
    await send("one");
    const failWrites = `process.stdout._write = (_, __, done) => done(Object.assign(new Error(), { code: "${code}" }))`;
    const NODE_OPTIONS = `--import=data:text/javascript,${encodeURIComponent(failWrites)}`;
    const args = ["consume", topic, "--subscription", "billing", "--count", "1", "--broker", broker.urls.join()];
    expect((await run(args, "", { NODE_OPTIONS })).code).toBe(status);
    const billing = await danube.subscribe({ topic, subscription: "billing" });
    expect((await billing.messages().next()).value?.text()).toBe("one");
  },
);
