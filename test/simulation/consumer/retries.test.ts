import { expect } from "vitest";
import type { RunOptions } from "../../../src/entries/main.ts";
import { setUp } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";

const topic = "/default/charges";
const options = { topic, subscription: "bank", create: { dispatch: "reliable" } } as const;
const deadLetter = "/default/failed";

scenario.each<[RunOptions["retries"], string | undefined, object]>([
  [0, deadLetter, { attempts: 1, deadLettered: 1 }],
  [6, deadLetter, { attempts: 7, deadLettered: 1 }],
  [() => 7_000, deadLetter, { attempts: 9, deadLettered: 0 }],
  [undefined, deadLetter, { attempts: 4, deadLettered: 1 }],
  [1, undefined, { attempts: 2, setAside: 1, code: "HANDLER_FAILED" }],
  [undefined, undefined, { attempts: 10, setAside: 0 }],
])("a late nack follows retries: %s, deadLetter: %s", async (sim, retries, deadLetter, expected) => {
  const { cluster, app, danube } = await setUp(sim);
  const { run, status } = await danube.subscribe({ ...options, ack: "manual", deadLetter });
  await cluster.publish(topic, "charge");
  let attempts = 0;
  const code = await run(({ ack, nack }) => void app.sleep(20).then(() => (++attempts < 10 ? nack() : ack())), {
    retries,
    forMs: 60_000,
  }).then(
    () => undefined,
    ({ code }) => code,
  );
  expect({ attempts, code, ...status() }).toMatchObject({ code: undefined, ...expected });
});

scenario("a message that late nacks postpone does not end run()", async (sim) => {
  const { cluster, app, danube } = await setUp(sim);
  const { run } = await danube.subscribe({ ...options, ack: "manual" });
  await cluster.publish(topic, "charge");
  void run(({ ack, nack, attempt }) => void app.sleep(20).then(() => (attempt < 10 ? nack({ delayMs: 200 }) : ack())), {
    retries: 1,
  });
  await cluster.acknowledged(topic, "bank");
  expect(app.warnings()).toEqual([]);
});

scenario("the error of a retries function is logged, and a thrown object's message is the reason", async (sim) => {
  const { cluster, app, danube } = await setUp(sim);
  const { run } = await danube.subscribe({ ...options, deadLetter });
  await cluster.publish(topic, "charge");
  const retries = () => {
    throw new Error("a typo");
  };
  await run(() => Promise.reject({ message: "declined", card: "4242" }), { retries, limit: 1 });
  expect(app.output).toEqual([expect.stringMatching(/"retries" failed.*a typo/)]);
  const letters = await danube.subscribe({ topic: deadLetter, subscription: "dead-letters" });
  expect((await letters.messages().next()).value.deadLetter.reason).toBe("declined");
});

scenario.each(["nack", "break"])("a loop that retries by %s lets other callbacks run", async (sim, retry) => {
  const { cluster, app, danube } = await setUp(sim);
  const charges = await danube.subscribe(options);
  await cluster.publish(topic, "charge");
  await sim.sleep(100);
  let hasYielded = false;
  void app.sleep(0).then(() => (hasYielded = true));
  for (let i = 0; i < 3; i++) {
    for await (const { nack } of charges.messages({ limit: 2 })) {
      if (retry === "break") {
        break;
      }
      nack({ delayMs: 0 });
    }
  }
  expect(hasYielded).toBe(true);
});

scenario("a run without concurrency keeps the order of all keys, even across a pause", async (sim) => {
  const { cluster, app, danube } = await setUp(sim);
  const { run, stop } = await danube.subscribe(options);
  const publish = (...texts: string[]) =>
    Promise.all(texts.map((text) => cluster.publish(topic, text, { key: text[0] })));
  await publish("a1", "a2", "a3", "b1");
  await sim.sleep(100);
  await run(() => {
    stop();
    return app.sleep(400);
  });
  await publish("a4", "c1");
  const handled: string[] = [];
  await run(({ text }) => app.sleep(10).then(() => handled.push(text())), { limit: 5 });
  expect(handled).toEqual(["a2", "a3", "b1", "a4", "c1"]);
});
