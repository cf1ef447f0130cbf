import { cpuMicros, large, scaledClients, small } from "../test/unit/support/scale-use.ts";
import { setting, settingLine } from "./rounds.ts";
import { median } from "./table.ts";

const limit = 1.2;
const sends = 20_000;

/**
 * Compares the cost of a send with many topics and with few. Returns whether the ratio is within the limit.
 *
 * Rarely used topics fall out of the CPU caches regardless of which client owns them. So one client with 10,000 topics
 * is compared with 100 clients of 100 topics each, all used round-robin. One such client alone shows the cache effect.
 */
export async function scale(rounds: number, json: boolean): Promise<boolean> {
  const many = await scaledClients(100, small);
  const one = await scaledClients(1, large);
  const alone = many.producers.slice(0, small.topics);
  const measure = async () => ({
    small: await cpuMicros(many.producers, sends),
    large: await cpuMicros(one.producers, sends),
    alone: await cpuMicros(alone, sends),
  });
  // Warm up the JIT compiler.
  await measure();
  const figures: Awaited<ReturnType<typeof measure>>[] = [];
  for (let round = 0; round < rounds; round++) {
    figures.push(await measure());
  }
  await many.close();
  await one.close();
  const ratio = median(figures.map((round) => round.large / round.small));
  if (json) {
    console.log(JSON.stringify({ ...setting({ rounds, seconds: 0 }), sends, figures, ratio }));
    return ratio <= limit;
  }
  const micros = (of: keyof (typeof figures)[number]) => `${median(figures.map((round) => round[of])).toFixed(1)} µs`;
  const { runtime, cores } = setting({ rounds, seconds: 0 });
  console.log(settingLine({ runtime, cores, rounds, "sends per round": sends }));
  console.log("CPU time per send to an in-memory cluster");
  console.log(`  100 topics on 10 brokers, one client of 100   ${micros("small")}`);
  console.log(`  10,000 topics on 1,000 brokers                ${micros("large")}`);
  console.log(`  100 topics on 10 brokers, and nothing else    ${micros("alone")}`);
  console.log(`ratio of the second row to the first: ${ratio.toFixed(3)} (limit: ${limit})`);
  return ratio <= limit;
}
