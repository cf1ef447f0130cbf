import { expect, onTestFinished, test } from "vitest";
import { heldBytes } from "../../support/held-bytes.ts";
import { scriptedClient } from "../../support/scripted-cluster.ts";

test("frees timed-out messages while an earlier send is in flight", { tags: "slow" }, async () => {
  const { danube } = scriptedClient({ sendMessage: () => new Promise(() => {}) });
  onTestFinished(() => danube.close({ timeoutMs: 0 }));
  const { send } = await danube.createProducer({ topic: "/default/t" });
  send("first", { timeoutMs: 180_000 }).catch(() => {});
  // A queue entry references the promise of its send.
  const timeOut = async () => {
    const sent = send("waiting", { timeoutMs: 50 });
    expect(await sent.catch((error) => error.outcome)).toBe("not-sent");
    return new WeakRef(sent);
  };
  const promises = await Promise.all(Array.from({ length: 500 }, timeOut));
  await heldBytes();
  // The client may keep the latest failures for its diagnostics.
  expect(promises.filter((promise) => promise.deref()).length).toBeLessThan(250);
});
