import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { expect, onTestFinished, test, vi } from "vitest";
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

test("handles a pending Ctrl-C before it takes the rest of a pipe for a line", async () => {
  const events: string[] = [];
  async function* killedWriter() {
    yield new TextEncoder().encode("amount=100\namount=2");
    // The signal is handled in the next iteration of the event loop.
    setImmediate(() => setImmediate(() => events.push("signal")));
  }
  const stdin = vi.spyOn(process, "stdin", "get").mockReturnValue(killedWriter() as never);
  onTestFinished(() => stdin.mockRestore());
  const { groups } = await readSource("-", { ...resolveInputFormat({}, "-", {}, false), maxBytes: 100, log() {} });
  for await (const group of groups) {
    events.push(...group.map(({ number }) => `line ${number}`));
  }
  expect(events).toEqual(["line 1", "signal", "line 2"]);
});
