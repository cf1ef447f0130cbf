import { expect, test } from "vitest";
import { start } from "../../support/command.ts";
import { createFixture } from "../../support/fixture.ts";

test("the CLI prints a notice while the broker is late, which other tests do not see", {
  timeout: 60_000,
}, async () => {
  const { broker } = await createFixture();
  await broker.createTopic("/default/t");
  for (const rpc of ["TopicPartitions", "TopicLookup"] as const) {
    broker.fault({ rpc, delayMs: 6_000 });
  }
  const { child, ended } = start(["produce", "/default/t", "-r", "--quiet"], { DANUBE_URL: broker.adminUrl });
  let printed = "";
  child.stderr.on("data", (text) => (printed += text));
  child.stdin.end("a");
  expect(await ended).toMatchObject({ code: 0, stderr: "" });
  expect(printed).toContain("no broker is responding");
});
