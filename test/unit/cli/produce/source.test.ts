import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { readingOf } from "../../../../src/cli/produce/input-options.ts";
import { readSource, wholeSource } from "../../../../src/cli/produce/source.ts";

test("does not count read-ahead bytes as progress", async () => {
  const folder = await mkdtemp(join(tmpdir(), "danube-source-"));
  const file = join(folder, "lines.txt");
  const count = 50_000;
  await writeFile(file, Array.from({ length: count }, (_, i) => `line ${i}\n`).join(""));
  const reading = { ...readingOf({}, file, {}, false), maxBytes: 100, say() {} };
  const { groups, share } = await readSource(file, reading);
  let lines = 0;
  for await (const group of groups) {
    expect(share(lines)).toBeCloseTo(lines / count, 1);
    lines += group.length;
    expect(share(lines)).toBeCloseTo(lines / count, 1);
  }
  expect(share(count / 2)).toBe(0.5);
  await rm(folder, { recursive: true });
  expect(wholeSource("texts", "message", [async () => new Uint8Array(), async () => new Uint8Array()]).share(1)).toBe(
    0.5,
  );
});
