import { expect, test } from "vitest";
import { bundle } from "../../bundle.ts";

// What bundlers find by the package's name, by the conditions of each kind of runtime. (For Workers: test/workers/entry.test.ts.)

const page = new URL("../../browser/failures-page.ts", import.meta.url);

test.each(["browser", "edge-light"] as const)(
  "by the condition %s the package's name leads to the entry for the web, and to nothing of a runtime's",
  async (condition) => {
    const { code, files, imports } = await bundle(page, condition);
    const entries = files.filter((file) => file.includes("dist/src/entries/"));
    expect(entries.map((file) => file.split("/").at(-1))).toEqual(["web.js"]);
    expect(code).not.toContain("PRI * HTTP/2.0");
    expect(imports).toEqual([]);
  },
);
