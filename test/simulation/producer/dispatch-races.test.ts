import { expect } from "vitest";
import { setUp } from "../fixture.ts";
import { scenario } from "../harness/scenario.ts";

scenario.slow("clients that create a topic concurrently agree on its dispatch strategy", async (sim) => {
  const { cluster, app } = await setUp(sim, { brokers: 3 });
  const clients = Array.from({ length: 4 }, () => app.connect());
  const created = new Set<string>();
  for (let i = 0; i < 20; i++) {
    const name = `/default/t${i}`;
    // One client requests a reliable topic and may lose the race.
    const others = clients.map((danube, k) =>
      danube.createProducer({ topic: name, dispatch: k === i ? "reliable" : undefined }),
    );
    const all = await Promise.allSettled(others);
    const actualDispatch = cluster.topics().find((info) => info.topic === name)?.dispatch;
    for (const [k, result] of all.entries()) {
      expect(result).toMatchObject(
        k === i && actualDispatch === "non-reliable"
          ? { reason: { code: "DISPATCH_MISMATCH" } }
          : { value: { dispatch: actualDispatch } },
      );
    }
    created.add(`${i < 4} ${actualDispatch}`);
  }
  expect(created).not.toContain("false reliable");
  await Promise.all(clients.map((danube) => danube.close()));
});
