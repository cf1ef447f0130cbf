import { connectAdmin } from "../src/entries/admin.ts";
import type { Connect } from "./checkout.ts";
import { type Measurement, warmUpMs } from "./row.ts";
import type { Server } from "./servers.ts";
import { payload, uniqueTopic } from "./workloads.ts";

/** The subscription that all consumers use. */
export const subscriptionName = "bench";
/** Covers a long round trip. A much larger window slows the broker down. */
export const window = 127;

/** More than a consumer reads per second. */
const maxRate = 25_000;

type Drain = (topic: string, seconds: number) => Promise<Measurement>;

/**
 * Returns the `run` function of a row that drains a stored backlog, so that no publisher competes for the broker. The
 * row has its own topic, which a producer of `connect` fills once. Each run starts at its beginning.
 */
export function drainBacklog(
  { brokers }: Server,
  { connect, partitions, maxSeconds }: { connect: Connect; partitions: number; maxSeconds: number },
  drain: Drain,
): (seconds: number) => Promise<Measurement> {
  const topic = uniqueTopic();
  const size = Math.ceil(maxRate * (warmUpMs / 1_000 + maxSeconds));
  let isFilled = false;

  async function fill(): Promise<void> {
    await using danube = connect({ brokers });
    const subscriptions = [{ name: subscriptionName }];
    const layout = partitions > 1 ? { partitions } : {};
    const producer = await danube.createProducer({ topic, subscriptions, order: "none", ...layout });
    for (let sent = 0; sent < size; sent += 500) {
      await Promise.all(Array.from({ length: 500 }, () => producer.send(payload)));
    }
  }

  async function run(seconds: number): Promise<Measurement> {
    await using admin = connectAdmin(brokers.join());
    await admin.subscriptions.seek(topic, subscriptionName, "beginning");
    const measurement = await drain(topic, seconds);
    if (measurement.perSecond > 0.9 * maxRate) {
      throw new Error("the backlog may have ended during the measurement; raise maxRate");
    }
    return measurement;
  }

  return async (seconds) => {
    if (!isFilled) {
      await fill();
      isFilled = true;
    }
    return run(seconds);
  };
}
