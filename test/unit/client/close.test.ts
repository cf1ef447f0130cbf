import { afterAll, expect, test } from "vitest";
import { connect } from "../../../src/entries/main.ts";
import { startBroker } from "../../../src/entries/testing.ts";

const broker = await startBroker();
afterAll(broker.close);

test("close() with invalid options leaves the client usable", async () => {
  await using danube = connect(broker.urls);
  await expect(danube.close({ timeoutMs: -1 })).rejects.toThrow(TypeError);
  expect(danube.status().state).toBe("open");
  await danube.subscribe({ topic: "/default/usable", subscription: "s", create: { dispatch: "reliable" } });
});
