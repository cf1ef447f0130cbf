import { describe, expect, onTestFinished, test } from "vitest";
import { createProgress, formatCount, formatSummary } from "../../../src/cli/progress.ts";

function terminal(options: { isTTY?: boolean; columns?: number } = { isTTY: true }) {
  const written: string[] = [];
  let time = 1_000;
  const progress = createProgress({ ...options, write: (text: string) => written.push(text) }, () => time);
  onTestFinished(() => progress.clear());
  // biome-ignore lint/suspicious/noControlCharactersInRegex: terminal escape sequences start with ESC
  const lines = () => written.map((text) => text.replace(/^\r\x1b\[2K/, ""));
  return { progress, written, lines, pass: (ms: number) => (time += ms) };
}

describe("createProgress", () => {
  test("writes nothing when the stream is not a terminal", () => {
    for (const isTTY of [false, undefined]) {
      const { progress, written } = terminal({ ...(isTTY !== undefined && { isTTY }) });
      progress.update(1, 1, 0.5);
      progress.clear();
      expect(written).toEqual([]);
    }
  });

  test("redraws a single line at most ten times per second", () => {
    const { progress, written, pass } = terminal();
    for (let i = 1; i <= 1_000; i++) {
      progress.update(i, i * 10, i / 1_000);
      pass(1);
    }
    expect(written).toHaveLength(10);
    expect(written.every((text) => text.startsWith("\r\x1b[2K") && !text.includes("\n"))).toBe(true);
  });

  test("shows the percentage, totals and rate", () => {
    const { progress, lines, pass } = terminal();
    pass(2_000);
    progress.update(500, 12_345, 0.25);
    expect(lines()).toEqual(["[######------------------] 25% 500 messages, 12.3 kB, 250 messages/s"]);
  });

  test("omits the bar when the total is unknown", () => {
    const { progress, lines, pass } = terminal();
    pass(1_000);
    progress.update(1, 5, undefined);
    expect(lines()).toEqual(["1 message, 5 bytes, 1 messages/s"]);
  });

  test("shows an empty progress bar at 0% and a full progress bar at 100%", () => {
    const { progress, lines, pass } = terminal();
    progress.update(1, 1, 0);
    pass(100);
    progress.update(1, 1, 1);
    expect(lines()[0]).toMatch(/^\[-{24}\] 0% /);
    expect(lines()[1]).toMatch(/^\[#{24}\] 100% /);
  });

  test("truncates the line to the terminal width", () => {
    const unknown = terminal({ isTTY: true, columns: 0 });
    unknown.pass(1_000);
    unknown.progress.update(1, 5, undefined);
    expect(unknown.lines()).toEqual(["1 message, 5 bytes, 1 messages/s"]);
    for (const columns of [20, 40]) {
      const { progress, lines } = terminal({ isTTY: true, columns });
      progress.update(1_000_000, 1e9, 0.5);
      expect(lines()[0]).toHaveLength(columns - 1);
    }
  });

  test("clear() writes nothing unless a progress line is displayed", () => {
    const { progress, written } = terminal();
    progress.clear();
    expect(written).toEqual([]);
    progress.update(1, 1, undefined);
    progress.clear();
    expect(written.at(-1)).toBe("\r\x1b[2K");
  });
});

describe("formatSummary", () => {
  test.each<[number, number, number, string]>([
    [0, 0, 0, "0 messages, 0 bytes, 0 messages/s"],
    [1, 1, 1_000, "1 message, 1 byte, 1 messages/s"],
    [1, 999, 1_000, "1 message, 999 bytes, 1 messages/s"],
    [1_024, 57_800, 500, "1,024 messages, 57.8 kB, 2,048 messages/s"],
    [2, 1_000, 1_000, "2 messages, 1.0 kB, 2 messages/s"],
    [2, 1_000_000, 1_000, "2 messages, 1.0 MB, 2 messages/s"],
    [2, 2_500_000_000, 1_000, "2 messages, 2.5 GB, 2 messages/s"],
    [10, 10, 0, "10 messages, 10 bytes, 10 messages/s"],
  ])("formats %i messages and %i bytes in %i ms", (messages, bytes, tookMs, text) => {
    expect(formatSummary(messages, bytes, tookMs)).toBe(text);
  });
});

test("count() pluralizes the noun and groups digits", () => {
  expect([0, 1, 2, 1_234_567].map((n) => formatCount(n, "line"))).toEqual([
    "0 lines",
    "1 line",
    "2 lines",
    "1,234,567 lines",
  ]);
});
