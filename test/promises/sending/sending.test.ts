import { expect, test } from "vitest";
import { hasSection } from "../../support/doc-blocks.ts";
import { exemptions } from "./exemptions.ts";
import { simulated } from "./simulated-world.ts";
import { testTable } from "./table.ts";

// Each path with one promise, and each promise on one path.
testTable(
  { name: "in a quick sample", run: simulated("process"), emphasizes: /(first|queued) .* stores the values/ },
  { step: Number.POSITIVE_INFINITY, offset: 0 },
);

test("each exemption cites a section of the manual", () => {
  expect(
    Object.values(exemptions)
      .flat()
      .map(({ manual }) => manual)
      .filter((link) => !hasSection(link)),
  ).toEqual([]);
});
