import { lastValueFrom } from "rxjs";
import { expect } from "vitest";
import { denied, setUp } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

const [prices, stock, reports] = ["/default/prices", "/default/stock", "/system/reports"];
const replyTopic = "/default/_replies";

/** Starts a NestJS client that has used three services. Each replies after the delay that a request specifies. */
async function start(sim: Simulation, requester: { replyTopic?: string; replySubscription?: string } = {}) {
  const { cluster, app } = await setUp(sim, { brokers: 2 });
  await cluster.createTopic(replyTopic);
  await cluster.moveTopic(replyTopic, 1);
  const { DanubeClient } = await app.modules.importNest();
  const client = new DanubeClient({ brokers: cluster.urls, onEvent() {}, requester });
  const send = (topic: string, delayMs = 0) => lastValueFrom(client.send(topic, delayMs)).catch(({ code }) => code);
  const services = sim.spawn().connect();
  for (const topic of [prices, stock, reports]) {
    const { run } = await services.subscribe({ topic, subscription: "service", create: { dispatch: "reliable" } });
    void run(({ json, reply }) => sim.sleep(json<number>()).then(() => reply('"done"')));
    expect(await send(topic)).toBe("done");
  }
  async function failResubscribe(failure: object): Promise<() => void> {
    const endFault = cluster.fault({ rpc: "Subscribe", ...failure });
    await cluster.moveTopic(replyTopic, 0);
    await sim.sleep(10_000);
    return endFault;
  }
  return { cluster, client, send, failResubscribe };
}

for (const requester of [{}, { replyTopic }, { replySubscription: "shop" }]) {
  scenario(`a NestJS client with ${JSON.stringify(requester)} replaces a rejected reply subscription`, async (sim) => {
    const { client, send, failResubscribe } = await start(sim, requester);
    const endFault = await failResubscribe(denied);
    expect([await send(prices), await send(prices)]).toEqual(["PERMISSION_DENIED", "PERMISSION_DENIED"]);
    endFault();
    expect([await send(prices), await send(stock), await send(reports)]).toEqual(["done", "done", "done"]);
    expect(client.health()).toMatchObject({ danube: { status: "up" } });
  });
}

scenario("a rejected reply subscription does not fail NestJS requests in another namespace", async (sim) => {
  const { send, failResubscribe } = await start(sim);
  const pending = send(reports, 20_000);
  await failResubscribe(denied);
  expect([await send(prices), await pending]).toEqual(["PERMISSION_DENIED", "done"]);
});

scenario("a rejected NestJS request does not fail others while the reply subscription reconnects", async (sim) => {
  const { cluster, send, failResubscribe } = await start(sim);
  const pending = send(stock, 20_000);
  const endFault = await failResubscribe({ code: 14, message: "unavailable", times: 1_000 });
  const endDenial = cluster.fault({ rpc: "SendMessage", ...denied });
  expect(await send(prices)).toBe("PERMISSION_DENIED");
  endDenial();
  endFault();
  expect(await pending).toBe("done");
});
