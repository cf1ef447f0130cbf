import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { exemptions } from "./exemptions.ts";
import { simulated } from "./simulated-world.ts";
import { testTable } from "./table.ts";

// Each path with one promise, and each promise on one path.
testTable(
  { name: "in a quick sample", run: simulated("process"), emphasizes: /(first|queued) .* stores the values/ },
  { step: Number.POSITIVE_INFINITY, offset: 0 },
);

test.each(Object.values(exemptions).flat())("$manual says $quote", ({ manual, quote }) => {
  const [page, anchor] = manual.split("#");
  const sections = readFileSync(new URL(`../../../${page}`, import.meta.url), "utf8").split(/^#+ /m);
  const section = sections.find((text) => text.toLowerCase().replaceAll(" ", "-").startsWith(`${anchor}\n`));
  expect(section?.replaceAll(/\s+/g, " ")).toContain(quote);
});
