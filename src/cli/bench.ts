import type { Danube } from "../entries/main.ts";
import { flood, type Load, onSchedule, smallestSize, watchArrivals } from "./bench/loads.ts";
import { asJson, asText, type Report } from "./bench/report.ts";
import { self } from "./called.ts";
import { type Command, command } from "./command.ts";
import { connectionOptions, connectTo, ownPortOption } from "./connection.ts";
import { describeError } from "./describe.ts";
import { interrupted, onInterrupt } from "./interrupt.ts";
import { withNearAdmin } from "./near-admin.ts";
import type { Values } from "./options.ts";
import { print, printError } from "./output.ts";
import { checked, duration, wholeNumber } from "./usage.ts";

const options = {
  rate: {
    type: "string",
    short: "r",
    value: "N",
    help: "messages a second to send at their times (default: half of what the brokers can do, which is measured first)",
  },
  for: { type: "string", value: "TIME", help: "how long each measurement takes (default: 5s)" },
  size: { type: "string", value: "BYTES", help: "of a message (default: 1024)" },
  "at-once": { type: "string", value: "N", help: "messages under way at once, at full speed (default: 64)" },
  "non-reliable": { type: "boolean", help: "on a non-reliable topic (default: reliable)" },
  namespace: { type: "string", value: "NAME", help: "where the topic is made (default: default)" },
  json: { type: "boolean", help: "print one line of JSON" },
  quiet: { type: "boolean", short: "q", help: "nothing on standard error but errors and warnings" },
  ...ownPortOption,
} as const;

export const bench: Command = command({
  name: "bench",
  about: `
Measures the brokers with a topic of its own: how many messages a second can be published, and published and consumed;
then how long messages take until they are acknowledged, and until a consumer has them. It sends those at planned times,
and counts from these: what waits while a broker stands still is late, too.

  danube bench
  danube bench --rate 1000 --for 1m`,
  options: { ...options, ...connectionOptions },
  run,
});

type BenchValues = Values<typeof options & typeof connectionOptions>;

async function run(values: BenchValues): Promise<number> {
  const rate = wholeNumber("rate", values.rate, 1, 1_000_000);
  const forMs = duration("for", values.for) ?? 5_000;
  const size = wholeNumber("size", values.size, smallestSize, 4_000_000) ?? 1_024;
  // A subscription that is 256 messages behind loses some.
  const atOnce = wholeNumber("at-once", values["at-once"], 1, 200) ?? 64;
  const dispatch = values["non-reliable"] ? "non-reliable" : "reliable";
  const topic = `/${values.namespace ?? "default"}/danube-bench-${crypto.randomUUID().slice(0, 8)}`;
  const tell = (line: string) => values.quiet || printError(line);

  using interrupt = onInterrupt();
  const danube = await connectTo(values);
  let isMade = false;
  try {
    const producer = await checked(() => danube.createProducer({ topic, dispatch, order: "none" }));
    isMade = true;
    tell(`messages of ${size} bytes, on the ${dispatch} topic ${topic}`);
    const load: Load = { producer, size, forMs, signal: interrupt.signal };
    const report = await measure(danube, load, { topic, dispatch, size, atOnce }, rate);
    if (report) {
      print(values.json ? asJson(report) : asText(report));
    }
    return report ? 0 : interrupted;
  } finally {
    await danube.close();
    if (isMade) {
      await remove(topic, values);
    }
  }
}

/** `undefined` if it was interrupted. */
async function measure(
  danube: Danube,
  load: Load,
  about: Pick<Report, "topic" | "dispatch" | "size" | "atOnce">,
  given: number | undefined,
): Promise<Report | undefined> {
  const { signal } = load;
  const { topic, atOnce } = about;
  // What is run for the first time is slow.
  await flood({ ...load, forMs: Math.min(1_000, load.forMs) }, atOnce);
  const published = given === undefined ? await flood(load, atOnce) : undefined;
  const subscription = await danube.subscribe({ topic, subscription: "bench", type: "exclusive" });
  const arrivals = watchArrivals(subscription);
  const consumed = given === undefined ? await flood(load, atOnce, arrivals) : undefined;
  const rate = given ?? half(consumed as NonNullable<typeof consumed>);
  const timed = await onSchedule(load, rate, arrivals);
  subscription.stop();
  await arrivals.ended;
  return signal.aborted ? undefined : { ...about, published, consumed, rate, timed };
}

/** In round numbers. */
function half({ messages, ms }: { messages: number; ms: number }): number {
  return Math.max(1, Number(((messages / ms) * 500).toPrecision(1)));
}

async function remove(topic: string, values: BenchValues): Promise<void> {
  try {
    await withNearAdmin(values, ({ topics }) => topics.delete(topic));
  } catch (error) {
    const remedy = `\`${self} topics delete ${topic} --admin URL\` deletes it`;
    printError(`danube: the topic ${topic} is left behind: ${describeError(error)}\n${remedy}`);
  }
}
