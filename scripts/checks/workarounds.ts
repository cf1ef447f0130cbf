import { existsSync, readFileSync } from "node:fs";
import { brokerFaults } from "../../src/testing/state/broker-faults.ts";
import { assertSame } from "./support.ts";

/** Checks that the docs have a workaround for each emulated bug and for no other, and that the files they name exist. */
export function checkWorkarounds(): void {
  const page = readFileSync("docs/contributing/broker-faults.md", "utf8");
  const section = page.split(/^## /m).find((text) => text.startsWith("Workarounds")) ?? "";
  const capture = (pattern: RegExp) => [...section.matchAll(pattern)].map(([, match = ""]) => match);
  const documented = capture(/^\| `([a-z-]+)` \|/gm);
  assertSame("the emulated bugs and the documented workarounds", brokerFaults.toSorted(), documented.toSorted());
  const missing = capture(/`([a-z/-]+\.ts)`/g).filter((file) => !existsSync(`src/${file}`));
  if (missing.length > 0) {
    throw new Error(`the workarounds name files that do not exist: ${missing.join(", ")}`);
  }
}
