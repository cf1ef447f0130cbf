import { expect } from "vitest";
import type { Danube, Handler, Subscription } from "../../../src/entries/main.ts";
import { setUp, shortWaitMs } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";
import type { Simulation } from "../harness/simulation.ts";

const topic = "/default/documents";
const deadLetter = "/default/failed";
const singleAttempt = { limit: 1, forMs: shortWaitMs, retries: 0 };
const failAt =
  (page: string): Handler<Uint8Array> =>
  async (_, { checkpoint }) => {
    await checkpoint(page);
    throw new Error("no font");
  };
const subscribe = (danube: Danube, subscription: string, name = topic) =>
  danube.subscribe({ topic: name, subscription, type: "exclusive", deadLetter });

async function nextCheckpoint(subscription: Subscription): Promise<string> {
  let found = "no message";
  await subscription
    .run(({ checkpoint, attributes }) => {
      found = checkpoint?.text() ?? "none";
      expect(Object.keys(attributes).join()).not.toContain("checkpoint");
    }, singleAttempt)
    .then(({ failed }) => expect(failed).toBe(0));
  return found;
}

/** `render` has dead-lettered a document after a checkpoint, and `index` has handled it. */
async function withDeadLetter(sim: Simulation) {
  const fixture = await setUp(sim);
  const { danube, admin } = fixture;
  const { send } = await danube.createProducer({ topic, dispatch: "reliable", partitions: 2 });
  const [render, index] = [await subscribe(danube, "render"), await subscribe(danube, "index")];
  await send("manual.pdf");
  await index.run(() => {}, singleAttempt);
  await render.run(failAt("page 70"), singleAttempt);
  async function republish(to = send): Promise<void> {
    const letters = await danube.subscribe({ topic: deadLetter, subscription: "dead-letters" });
    await letters.run(({ bytes, deadLetter }) => to(bytes, { attributes: deadLetter?.attributes }), singleAttempt);
  }
  const replay = (name = "render") =>
    admin.subscriptions.replayDeadLetters(topic, name, {
      deadLetterTopic: deadLetter,
      allSubscriptions: true,
      keepIds: false,
    });
  return { ...fixture, render, index, republish, replay };
}

scenario.each(["republish", "replay"] as const)(
  "only the writer resumes from a dead letter's checkpoint (%s)",
  async (sim, mode) => {
    const fixture = await withDeadLetter(sim);
    await fixture[mode]();
    expect([await nextCheckpoint(fixture.index), await nextCheckpoint(fixture.render)]).toEqual(["none", "page 70"]);
  },
);

scenario("a subscription with the same name on another topic does not resume", async (sim) => {
  const { danube, republish } = await withDeadLetter(sim);
  const { send } = await danube.createProducer({ topic: "/default/thumbnails", dispatch: "reliable" });
  const other = await subscribe(danube, "render", "/default/thumbnails");
  await republish(send);
  expect(await nextCheckpoint(other)).toBe("none");
});

scenario("another subscription resumes from its own checkpoint of a replayed message after a restart", async (sim) => {
  const { danube, index, replay } = await withDeadLetter(sim);
  await replay();
  const saved = Promise.withResolvers<void>();
  void index.run(async (_, { checkpoint, signal }) => {
    await checkpoint("word 5").then(saved.resolve);
    await sim.until(() => signal.aborted);
    signal.throwIfAborted();
  });
  await saved.promise;
  await danube.close({ timeoutMs: 100 });
  expect(await nextCheckpoint(await subscribe(sim.spawn().connect(), "index"))).toBe("word 5");
});

scenario.each([
  ["without a checkpoint", () => Promise.reject(new Error("no")), ["none", "page 70"]],
  ["after its own checkpoint", failAt("word 5"), ["word 5", "none"]],
])("keeps the owner if another subscription dead-letters the replayed message %s", async (sim, _, fail, expected) => {
  const { render, index, replay } = await withDeadLetter(sim);
  await replay();
  await render.run(() => {}, singleAttempt);
  await index.run(fail, singleAttempt);
  await replay("index");
  expect([await nextCheckpoint(index), await nextCheckpoint(render)]).toEqual(expected);
});
