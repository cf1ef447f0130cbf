import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { resolveInputFormat } from "../../../../src/cli/produce/input-options.ts";
import { createMessageSource, readSource } from "../../../../src/cli/produce/source.ts";

test("does not count read-ahead bytes as progress", async () => {
  const folder = await mkdtemp(join(tmpdir(), "danube-source-"));
  const file = join(folder, "lines.txt");
  const count = 50_000;
  await writeFile(file, Array.from({ length: count }, (_, i) => `line ${i}\n`).join(""));
  const readOptions = { ...resolveInputFormat({}, file, {}, false), maxBytes: 100, log() {} };
  const { groups, progressAt } = await readSource(file, readOptions);
  let lines = 0;
  for await (const group of groups) {
    expect(progressAt(lines)).toBeCloseTo(lines / count, 1);
    lines += group.length;
    expect(progressAt(lines)).toBeCloseTo(lines / count, 1);
  }
  expect(progressAt(count / 2)).toBe(0.5);
  await rm(folder, { recursive: true });
  expect(
    createMessageSource("texts", "message", [async () => new Uint8Array(), async () => new Uint8Array()]).progressAt(1),
  ).toBe(0.5);
});
