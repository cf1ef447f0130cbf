import { mkdtempDisposableSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { runOrThrow } from "../../../scripts/run.ts";

test("npm run docs builds the API reference", async () => {
  using site = mkdtempDisposableSync(join(tmpdir(), "site-"));
  await runOrThrow("npm", ["run", "docs", "--", "--out", site.path]);
  expect(readFileSync(join(site.path, "functions/_danube-messaging_client.connect.html"), "utf8")).toContain(
    "ConnectOptions",
  );
});
