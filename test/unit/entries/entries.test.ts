import { expect, test } from "vitest";
import { bundle } from "../../support/bundle.ts";

// Checks how bundlers resolve the package's export conditions. For Workers, see test/runtimes/workers/entry.test.ts.

const page = new URL("../../runtimes/browser/failures-page.ts", import.meta.url);

test.each(["browser", "edge-light"] as const)(
  "the %s export condition resolves to the runtime-independent web entry point",
  async (condition) => {
    const { code, files, imports } = await bundle(page, condition);
    const entries = files.filter((file) => file.includes("dist/src/entries/"));
    expect(entries.map((file) => file.split("/").at(-1))).toEqual(["web.js"]);
    expect(code).not.toContain("PRI * HTTP/2.0");
    expect(imports).toEqual([]);
  },
);
