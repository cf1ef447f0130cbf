import { pathToFileURL } from "node:url";
import { expect, inject, test } from "vitest";
import { runOn } from "../../scripts/runtimes.ts";

const { runtime = "node" } = inject("run");

test("publishes across a broker crash and consumes, when imported by package name", async () => {
  const { code, output } = await runOn(runtime, ["test/runtimes/smoke.ts"], { timeoutMs: 60_000 });
  expect(code, output).toBe(0);
  const entry = runtime === "deno" ? "src/entries/main.ts" : "dist/src/entries/main.js";
  expect(JSON.parse(output.trim().split("\n").at(-1) ?? "")).toMatchObject({
    resolved: pathToFileURL(entry).href,
    texts: ["one", "two"],
    orderIds: [1, 2, 3],
  });
});
