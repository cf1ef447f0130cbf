import { expect, test } from "vitest";
import { connectAdmin } from "../../../src/entries/admin.ts";
import type { BrokerOptions } from "../../../src/entries/testing.ts";
import { startBroker } from "../../../src/entries/testing.ts";
import { createFixture } from "../../support/fixture.ts";

/** Lists the brokers at this URL. */
async function brokersAt(url: string | undefined, token?: string) {
  await using admin = connectAdmin({ url: url as string, ...(token !== undefined && { token }) });
  return (await admin.brokers.list()).map(({ url, adminUrl }) => [url, adminUrl]);
}

test.each(["0.17", "0.19"] as const)("%s serves the admin API on the client port", async (generation) => {
  await using broker = await startBroker({ generation, tokens: ["t"], brokers: 2 });
  expect(broker.adminUrl).toBe(broker.urls[0]);
  const all = broker.urls.map((url) => [url, url]);
  for (const url of broker.urls) {
    expect(await brokersAt(url, "t")).toEqual(all);
    await expect(brokersAt(url)).rejects.toMatchObject({ code: "UNAUTHENTICATED" });
  }
});

test.each<BrokerOptions>([{ generation: "0.15" }, { generation: "0.7" }, { generation: "0.17", adminPort: 0 }])(
  "serves the admin API on a separate port with %o",
  async (options) => {
    await using broker = await startBroker(options);
    expect(broker.urls).not.toContain(broker.adminUrl);
    expect(await brokersAt(broker.adminUrl)).toEqual([[broker.urls[0], broker.adminUrl]]);
    if (options.generation !== "0.17") {
      await expect(brokersAt(broker.urls[0])).rejects.toMatchObject({ code: "UNSUPPORTED" });
    }
  },
);

test.each(["reliable", "non-reliable"] as const)(
  "finds a subscription with a slash in its name on a %s topic",
  async (dispatch) => {
    const { danube, admin } = await createFixture({ generation: "0.15" });
    const topic = "/default/scores";
    await danube.subscribe({ topic, subscription: "team/board", create: { dispatch } });
    expect(await admin.subscriptions.exists(topic, "team/board")).toBe(true);
    expect(await admin.subscriptions.exists(topic, "team/other")).toBe(false);
  },
);

test("the permission ReadPayload requires Danube 0.17", async () => {
  const role = { name: "support", permissions: ["ReadPayload"] } as const;
  const older = await createFixture({ generation: "0.15" });
  await expect(older.admin.roles.put(role)).rejects.toMatchObject({ code: "UNSUPPORTED" });
  const newer = await createFixture({ generation: "0.17" });
  await newer.admin.roles.put(role);
});
