import type { DanubeError } from "@danube-messaging/client";
import { expect, test } from "vitest";
import { sleep } from "../../src/lib/sleep.ts";
import { embeddedWorld } from "../soak/world.ts";
import { connect } from "./connect.ts";

// The send timeout is shorter than the attempt timeout, so no attempt ever times out by itself.

test("detects an unresponsive topic owner even if sendTimeoutMs is shorter than attemptTimeoutMs", async () => {
  const world = await embeddedWorld({ failoverMs: 200 });
  const danube = connect({
    brokers: world.urls,
    mapBrokerUrl: world.mapBrokerUrl,
    attemptTimeoutMs: 1_000,
    sendTimeoutMs: 300,
    onEvent: () => {},
  });
  try {
    const topic = "/default/short";
    const { send } = await danube.createProducer({ topic, dispatch: "reliable" });
    await send("before", { timeoutMs: 20_000 });
    const owner = world.embedded?.topics().find((state) => state.topic === topic)?.owner as number;
    // The relay holds all traffic and keeps its connections open, hiding that the broker is dead.
    world.relays[owner]?.freeze(true);
    await world.kill?.(owner);
    const outcomes: string[] = [];
    for (const end = Date.now() + 25_000; outcomes.at(-1) !== "acknowledged" && Date.now() < end; await sleep(400)) {
      outcomes.push(
        await send("after").then(
          () => "acknowledged",
          ({ code, outcome }: DanubeError) => `${code} ${outcome}`,
        ),
      );
    }
    expect(outcomes.at(-1), outcomes.join(", ")).toBe("acknowledged");
    expect(outcomes[0]).toBe("TIMEOUT unknown");
    expect(danube.status().counters.ownersLost).toBeGreaterThan(0);
  } finally {
    await danube.close({ timeoutMs: 0 });
    await world.close();
  }
});
