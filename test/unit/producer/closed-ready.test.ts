import { afterEach, describe, expect, test, vi } from "vitest";
import { createFixture } from "../../support/fixture.ts";

const topic = "/default/rows";

afterEach(() => void vi.unstubAllGlobals());

describe.each(["Node", "a Worker"])("in %s", (runtime) => {
  test.each(["producer", "client"].flatMap((closed) => ["eager", "lazy", "unused lazy"].map((kind) => [kind, closed])))(
    "a loop over ready() of a %s producer lets timers run after the %s has closed",
    { tags: "sampled" },
    async (kind, closed) => {
      const { broker } = await createFixture();
      vi.resetModules();
      if (runtime !== "Node") {
        vi.stubGlobal("setImmediate", undefined);
      }
      const { connect, lazyProducer } = await import("../../../src/entries/main.ts");
      vi.unstubAllGlobals();
      const { connectShared } = await import("../../../src/client/workers/shared-client.ts");
      const { fullBuild } = await import("../../../src/client/builds/full.ts");
      const { nodeTransports } = await import("../../../src/transport/tables/node.ts");
      await using danube =
        runtime === "Node"
          ? connect(broker.urls)
          : connectShared(broker.urls, fullBuild(nodeTransports), () => () => true);
      const producer = kind === "eager" ? await danube.createProducer({ topic }) : lazyProducer(danube, { topic });
      if (kind !== "unused lazy") {
        await producer.send("row");
      }
      await (closed === "client" ? danube : producer).close();

      let hasFired = false;
      setTimeout(() => (hasFired = true));
      for (let i = 0; i < 20_000 && !hasFired; i++) {
        await producer.ready();
      }
      expect(hasFired).toBe(true);
    },
  );
});
