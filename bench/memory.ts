import { growth, heldByTenths, heldByTenthsReceived } from "../test/support/memory-use.ts";

/**
 * Prints the retained memory after each tenth of `messages` sent, and of `messages` received. Returns whether it stays
 * flat.
 */
export async function benchMemory(messages: number, json: boolean): Promise<boolean> {
  const results: Record<string, { seconds: number; held: number[]; ratio: number }> = {};
  for (const [direction, measure] of [
    ["sent", heldByTenths],
    ["received", heldByTenthsReceived],
  ] as const) {
    const startedAt = performance.now();
    const retained = await measure(messages);
    const seconds = (performance.now() - startedAt) / 1_000;
    const ratio = growth(retained);
    results[direction] = { seconds, held: retained, ratio };
    if (!json) {
      console.log(`${messages.toLocaleString("en-US")} messages of 1 KiB ${direction} in ${seconds.toFixed(1)} s.`);
      console.log(`Retained MiB after each tenth: ${retained.map((bytes) => (bytes / 2 ** 20).toFixed(2)).join("  ")}`);
      console.log(`Ratio of the last sample to the second: ${ratio.toFixed(3)} (limit: ${maxGrowth})`);
    }
  }
  if (json) {
    console.log(JSON.stringify({ messages, results }));
  }
  return Object.values(results).every(({ ratio }) => ratio <= maxGrowth);
}

const maxGrowth = 1.05;
