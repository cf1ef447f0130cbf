import { expect, test } from "vitest";
import { connectAdmin } from "../../../src/entries/admin.ts";
import { startBroker } from "../../../src/entries/testing.ts";
import { createFixture } from "../../support/fixture.ts";

/** Lists the brokers at this URL. */
async function brokersAt(url: string | undefined, token?: string) {
  await using admin = connectAdmin({ url: url as string, ...(token !== undefined && { token }) });
  return (await admin.brokers.list()).map(({ url, adminUrl }) => [url, adminUrl]);
}

test("serves the admin API on the client port", async () => {
  await using broker = await startBroker({ tokens: ["t"], brokers: 2 });
  expect(broker.adminUrl).toBe(broker.urls[0]);
  const all = broker.urls.map((url) => [url, url]);
  for (const url of broker.urls) {
    expect(await brokersAt(url, "t")).toEqual(all);
    await expect(brokersAt(url)).rejects.toMatchObject({ code: "UNAUTHENTICATED" });
  }
});

test.each(["reliable", "non-reliable"] as const)(
  "finds a subscription with a slash in its name on a %s topic",
  async (dispatch) => {
    const { danube, admin } = await createFixture();
    const topic = "/default/scores";
    await danube.subscribe({ topic, subscription: "team/board", create: { dispatch } });
    expect(await admin.subscriptions.exists(topic, "team/board")).toBe(true);
    expect(await admin.subscriptions.exists(topic, "team/other")).toBe(false);
  },
);
