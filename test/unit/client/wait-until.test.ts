import { expect, test, vi } from "vitest";

async function load(createModule: () => object) {
  vi.resetModules();
  vi.doMock("cloudflare:workers", createModule);
  const { waitUntil } = await import("../../../src/client/workers/wait-until.ts");
  await vi.dynamicImportSettled();
  return waitUntil;
}

function fail(): never {
  throw new Error("unavailable");
}

test("passes failed work to workerd without its rejection", async () => {
  const extend = vi.fn();
  const waitUntil = await load(() => ({ waitUntil: extend }));
  waitUntil(Promise.reject(new Error("the setup failed")));
  await expect(extend.mock.calls[0]?.[0]).resolves.toBeUndefined();
});

test.each([
  ["without the module", fail],
  ["without the export", () => ({ waitUntil: undefined })],
  ["outside a request", () => ({ waitUntil: fail })],
])("does not throw %s", async (_, createModule) => {
  const waitUntil = await load(createModule);
  expect(() => waitUntil(Promise.resolve())).not.toThrow();
});
