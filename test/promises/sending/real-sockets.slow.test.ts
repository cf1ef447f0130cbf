import { spawn } from "node:child_process";
import { once } from "node:events";
import process from "node:process";
import { fileURLToPath } from "node:url";
import { beforeAll, test, vi } from "vitest";
import { environments } from "./environments.ts";
import { modules, real } from "./real-world.ts";
import { testTable } from "./table.ts";

const script = fileURLToPath(new URL("exiting-script.ts", import.meta.url));

beforeAll(async () => {
  // Loading Nest blocks the event loop, which would count against the timeouts of other cells.
  await modules.importNest();
  // The NestJS client logs each failed event.
  const log = vi.spyOn(console, "error").mockImplementation(() => {});
  return () => log.mockRestore();
});

for (const [offset, environment] of environments.filter(({ hasRealSockets }) => hasRealSockets).entries()) {
  testTable(environment, { step: 11, offset: 3 * offset });
}

test.for(["node", "fetch"] as const)(
  "with transport %s, a process exits after close() although every path has a call pending",
  (transport, { expect, onTestFinished }) =>
    real({ transport })({}, async ({ options, start }) => {
      const child = spawn(process.execPath, [script, transport, String(options.brokers)], {
        stdio: ["pipe", "pipe", "inherit"],
      });
      onTestFinished(() => void child.kill());
      const exited = once(child, "exit");
      await Promise.race([once(child.stdout, "data"), exited]);
      await start("suspended");
      child.stdin.end();
      expect(await exited).toEqual([0, null]);
    }),
);
