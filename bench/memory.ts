import { growth, heldByTenths, heldByTenthsReceived, heldByTenthsSubscribed } from "../test/support/memory-use.ts";
import { formatInteger } from "./table.ts";

/** Enough producers or subscriptions to fill the duplicate filter within two tenths. */
const shortLived = { producers: 200_000, messagesEach: 5, subscriptions: 100_000 };

/** Prints the retained memory after each tenth of several workloads. Returns whether it stays flat. */
export async function benchMemory(messages: number, rows: RegExp, json: boolean): Promise<boolean> {
  const results: Record<string, { seconds: number; held: number[]; ratio: number }> = {};
  const { producers, messagesEach, subscriptions } = shortLived;
  const describe = (count: number) => `${formatInteger(count)} messages of 1 KiB`;
  const workloads = [
    { name: "sent", title: `${describe(messages)} sent`, measure: () => heldByTenths(messages) },
    { name: "received", title: `${describe(messages)} received`, measure: () => heldByTenthsReceived(messages) },
    {
      name: "producers",
      title: `${describe(producers * messagesEach)} received from ${formatInteger(producers)} producers`,
      measure: () => heldByTenthsReceived(producers * messagesEach, producers),
    },
    {
      name: "subscriptions",
      title: `${formatInteger(subscriptions)} subscriptions opened and closed`,
      measure: () => heldByTenthsSubscribed(subscriptions),
    },
  ];
  for (const { name, title, measure } of workloads.filter(({ name }) => rows.test(name))) {
    const startedAt = performance.now();
    const retained = await measure();
    const seconds = (performance.now() - startedAt) / 1_000;
    const ratio = growth(retained);
    results[name] = { seconds, held: retained, ratio };
    if (!json) {
      console.log(`${title} in ${seconds.toFixed(1)} s.`);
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
