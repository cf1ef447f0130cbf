import { growth, heldByTenths, heldByTenthsReceived } from "../test/unit/support/memory-use.ts";

/**
 * Prints the retained memory after each tenth of `messages` sent, and of `messages` received. Returns whether it stays
 * flat.
 */
export async function memory(messages: number, json: boolean): Promise<boolean> {
  const results: Record<string, { seconds: number; held: number[]; ratio: number }> = {};
  for (const [what, measure] of [
    ["sent", heldByTenths],
    ["received", heldByTenthsReceived],
  ] as const) {
    const startedAt = performance.now();
    const held = await measure(messages);
    const seconds = (performance.now() - startedAt) / 1_000;
    const ratio = growth(held);
    results[what] = { seconds, held, ratio };
    if (!json) {
      console.log(`${messages.toLocaleString("en-US")} messages of 1 KiB ${what} in ${seconds.toFixed(1)} s.`);
      console.log(`Retained MiB after each tenth: ${held.map((bytes) => (bytes / 2 ** 20).toFixed(2)).join("  ")}`);
      console.log(`Ratio of the last sample to the second: ${ratio.toFixed(3)} (limit: ${limit})`);
    }
  }
  if (json) {
    console.log(JSON.stringify({ messages, results }));
  }
  return Object.values(results).every(({ ratio }) => ratio <= limit);
}

const limit = 1.05;
