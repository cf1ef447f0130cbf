import { cpuMicros, large, scaledClients, small } from "../test/support/scale-use.ts";
import { formatRunInfo, getRunInfo } from "./rounds.ts";
import { median } from "./table.ts";

const maxRatio = 1.2;
const sends = 20_000;

/**
 * Compares the cost of a send with many topics and with few. Returns whether the ratio is within the limit.
 *
 * Rarely used topics fall out of the CPU caches regardless of which client owns them. So one client with 10,000 topics
 * is compared with 100 clients of 100 topics each, all used round-robin. One such client alone shows the cache effect.
 */
export async function benchScale(rounds: number, json: boolean): Promise<boolean> {
  const smallClients = await scaledClients(100, small);
  const largeClient = await scaledClients(1, large);
  const singleClientProducers = smallClients.producers.slice(0, small.topics);
  const measure = async () => ({
    small: await cpuMicros(smallClients.producers, sends),
    large: await cpuMicros(largeClient.producers, sends),
    alone: await cpuMicros(singleClientProducers, sends),
  });
  // Warm up the JIT compiler.
  await measure();
  const measurements: Awaited<ReturnType<typeof measure>>[] = [];
  for (let round = 0; round < rounds; round++) {
    measurements.push(await measure());
  }
  await smallClients.close();
  await largeClient.close();
  const ratio = median(measurements.map((round) => round.large / round.small));
  if (json) {
    console.log(JSON.stringify({ ...getRunInfo({ rounds, seconds: 0 }), sends, figures: measurements, ratio }));
    return ratio <= maxRatio;
  }
  const formatMedian = (key: keyof (typeof measurements)[number]) =>
    `${median(measurements.map((round) => round[key])).toFixed(1)} µs`;
  const { runtime, cores } = getRunInfo({ rounds, seconds: 0 });
  console.log(formatRunInfo({ runtime, cores, rounds, "sends per round": sends }));
  console.log("CPU time per send to an in-memory cluster");
  console.log(`  100 topics on 10 brokers, one client of 100   ${formatMedian("small")}`);
  console.log(`  10,000 topics on 1,000 brokers                ${formatMedian("large")}`);
  console.log(`  100 topics on 10 brokers, and nothing else    ${formatMedian("alone")}`);
  console.log(`ratio of the second row to the first: ${ratio.toFixed(3)} (limit: ${maxRatio})`);
  return ratio <= maxRatio;
}
