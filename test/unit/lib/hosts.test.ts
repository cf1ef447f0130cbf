import { afterEach, expect, test, vi } from "vitest";
import { randomUuid } from "../../../src/lib/random-uuid.ts";

afterEach(() => {
  vi.unstubAllGlobals();
  vi.restoreAllMocks();
  vi.resetModules();
});

test.each([
  ["supabase-edge-runtime-1.70.0 (compatible with Deno v2.1.4)", true],
  ["2.1.4", true],
  ["2.9.5", false],
  ["a future format", false],
])("Deno %s is older than 2.8: %s", async (deno, isOlder) => {
  vi.stubGlobal("Deno", { version: { deno } });
  const { isRuntimeBefore } = await import("../../../src/lib/runtime-version.ts");
  expect(isRuntimeBefore("Deno", "2.8.0")).toBe(isOlder);
});

test.each([
  ["Mozilla/5.0 (X11; Linux x86_64; rv:153.0) Gecko/20100101 Firefox/153.0", true],
  ["Mozilla/5.0 (Macintosh) AppleWebKit/605.1.15 (KHTML, like Gecko) Version/17.0 Safari/605.1.15", true],
  ["Mozilla/5.0 (iPhone) AppleWebKit/605.1.15 (KHTML, like Gecko) CriOS/120.0 Mobile/15E148 Safari/604.1", true],
  ["Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/156.0.0.0 Safari/537.36", false],
  ["Cloudflare-Workers", false],
  ["Node.js/26", false],
])("streams are probed in %s: %s", async (userAgent, isProbed) => {
  vi.stubGlobal("navigator", { userAgent });
  expect((await import("../../../src/cluster/connections/withheld-headers.ts")).withholdsHeaders).toBe(isProbed);
});

test.each([
  ["Node 20", "20.20.2", { navigator: undefined }, true],
  ["Node 25", "25.9.0", { navigator: { userAgent: "Node.js/25" } }, true],
  ["Node 26", "26.0.0", {}, false],
  ["Node 100", "100.0.0", {}, false],
  ["Deno", "20.11.1", { Deno: {} }, false],
  ["Bun", "24.3.0", { Bun: {} }, false],
  ["a Worker", "22.19.0", { navigator: { userAgent: "Cloudflare-Workers" } }, false],
  ["a runtime without a user agent", "22.19.0", { navigator: undefined }, false],
  ["a runtime without a Node version", undefined, { navigator: undefined }, false],
])("the version check on %s, which reports %s", async (_, node, globals, isRefused) => {
  vi.spyOn(process, "versions", "get").mockReturnValue({ ...process.versions, node: node as string });
  for (const [name, value] of Object.entries(globals)) {
    vi.stubGlobal(name, value);
  }
  const refusal = await import("../../../src/lib/node-version.ts").then(() => undefined, String);
  expect(refusal).toBe(
    isRefused ? `Error: @danube-messaging/client requires Node 26 or later; found Node ${node}` : undefined,
  );
});

test("UUIDs are unique and valid without crypto.randomUUID", () => {
  vi.stubGlobal("crypto", { getRandomValues: crypto.getRandomValues.bind(crypto) });
  const ids = new Set(Array.from({ length: 100 }, randomUuid));
  expect(ids.size).toBe(100);
  for (const id of ids) {
    expect(id).toMatch(/^[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$/);
  }
});
