import { expect, test } from "vitest";
import { connect } from "../../../src/entries/main.ts";
import { start } from "../../support/command.ts";

/** Lets a subscription fall behind on two topics of `danube-js broker`. Resolves with the broker's standard error. */
async function fallBehind(backlog: number, delivered: number, flags: string[] = []): Promise<string[]> {
  const { child, ended } = start(["broker", "--port", "0", "--json", ...flags]);
  let output = "";
  child.stdout.on("data", (text: string) => (output += text));
  await expect.poll(() => output, { timeout: 20_000, interval: 5 }).toContain("\n");
  const danube = connect({ brokers: JSON.parse(output).urls, onEvent() {} });
  try {
    for (const topic of ["/default/orders", "/default/refunds"]) {
      const subscriptions = [{ name: "billing" }];
      const { send } = await danube.createProducer({ topic, partitions: 2, subscriptions, order: "none" });
      await Promise.all(Array.from({ length: 2 * backlog }, () => send("order")));
      const consumer = await danube.subscribe({ topic, subscription: "billing" });
      expect(await consumer.run(() => {}, { limit: 2 * delivered })).toMatchObject({ handled: 2 * delivered });
    }
  } finally {
    await danube.close({ timeoutMs: 0 });
    child.kill("SIGINT");
  }
  return (await ended).stderr.split("\n").filter(Boolean);
}

test.each([
  ["0.15", "Danube 0.15.1 can lose the older ones. To emulate that, add --faults lag-is-lost"],
  ["0.17", "Danube 0.17.0 can stall. To emulate that, add --faults lag-stops-subscription"],
])(
  "`danube-js broker` warns once per subscription that Danube %s would not deliver a backlog",
  async (version, text) => {
    const warnings = await fallBehind(260, 260, ["--generation", version]);
    expect(warnings).toEqual([expect.stringContaining("/default/orders"), expect.stringContaining("/default/refunds")]);
    expect(warnings[0]).toContain(text);
  },
);

test.each([
  ["within the limit", 256, 256, []],
  ["on a version without a limit", 260, 260, ["--generation", "0.23"]],
  ["that it loses itself", 260, 256, ["--faults", "lag-is-lost"]],
])("`danube-js broker` is silent about a backlog %s", async (_, backlog, delivered, flags) => {
  expect(await fallBehind(backlog, delivered, flags)).toEqual([]);
});
