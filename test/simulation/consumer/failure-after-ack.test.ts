import { expect } from "vitest";
import { setUp } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";

const topic = "/default/events";

scenario.each([
  ["throws", ["FAILED_AFTER_ACK"]],
  ["times out", ["FAILED_AFTER_ACK"]],
  ["is aborted by stop()", []],
])("reports a handler that %s after ack(), and does not retry it", async (sim, ending, codes) => {
  const { cluster, app, danube } = await setUp(sim);
  const { run, stop } = await danube.subscribe({ topic, subscription: "mailer", create: { dispatch: "reliable" } });
  await cluster.publish(topic, "welcome");
  const result = await run(
    async ({ ack }, { signal }) => {
      ack();
      if (ending === "is aborted by stop()") {
        stop({ timeoutMs: 100 });
      }
      await app.sleep(ending === "throws" ? 0 : 5_000, signal);
      throw new Error("no mail server");
    },
    { forMs: 10_000, handlerTimeoutMs: 1_000 },
  );
  expect(result).toMatchObject({ handled: 1, failed: 0 });
  expect(app.events.filter(({ type }) => type === "handler-failed")).toHaveLength(codes.length);
  expect(app.warnings().map(({ code }) => code)).toEqual(codes);
});
