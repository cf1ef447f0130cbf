import type { Danube } from "../entries/main.ts";
import { asJson, asText, type Report } from "./bench/report.ts";
import { flood, type Load, onSchedule, smallestSize, watchArrivals } from "./bench/workloads.ts";
import { type Command, command } from "./command.ts";
import { withNearAdmin } from "./companion-admin.ts";
import { connectionOptions, connectTo, ownPortOption } from "./connection.ts";
import { describeError } from "./describe-error.ts";
import { interrupted, onInterrupt } from "./interrupt.ts";
import { self } from "./invocation.ts";
import type { Values } from "./options.ts";
import { print, printError } from "./output.ts";
import { checked, duration, wholeNumber } from "./usage.ts";

const options = {
  rate: {
    type: "string",
    short: "r",
    value: "N",
    help: "target rate in messages/s (default: half the measured maximum throughput)",
  },
  for: { type: "string", value: "TIME", help: "duration of each measurement (default: 5s)" },
  size: { type: "string", value: "BYTES", help: "message size in bytes (default: 1024)" },
  "at-once": {
    type: "string",
    value: "N",
    help: "number of messages in flight while measuring throughput (default: 64)",
  },
  "non-reliable": { type: "boolean", help: "use a non-reliable topic (default: reliable)" },
  namespace: { type: "string", value: "NAME", help: 'namespace of the temporary topic (default: "default")' },
  json: { type: "boolean", help: "print the results as one line of JSON" },
  quiet: { type: "boolean", short: "q", help: "print only errors and warnings to standard error" },
  ...ownPortOption,
} as const;

export const bench: Command = command({
  name: "bench",
  about: `
Benchmark the brokers using a temporary topic. Measures publish and end-to-end throughput, then acknowledgement and
delivery latency at a fixed rate. Latency is measured from each message's scheduled send time, so it includes time spent
waiting for a stalled broker.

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
  // The maximum stays below 256, because a subscription loses messages once it falls that far behind.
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
    tell(`sending ${size}-byte messages to ${dispatch} topic ${topic}`);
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

/** Runs the measurements and returns the report, or `undefined` if interrupted. */
async function measure(
  danube: Danube,
  load: Load,
  about: Pick<Report, "topic" | "dispatch" | "size" | "atOnce">,
  given: number | undefined,
): Promise<Report | undefined> {
  const { signal } = load;
  const { topic, atOnce } = about;
  // Warm up the JIT compiler.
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

/** Half the measured rate in messages/s, rounded to one significant digit. */
function half({ messages, ms }: { messages: number; ms: number }): number {
  return Math.max(1, Number(((messages / ms) * 500).toPrecision(1)));
}

async function remove(topic: string, values: BenchValues): Promise<void> {
  try {
    await withNearAdmin(values, ({ topics }) => topics.delete(topic));
  } catch (error) {
    const remedy = `Run \`${self} topics delete ${topic} --admin URL\` to delete it`;
    printError(`danube: could not delete temporary topic ${topic}: ${describeError(error)}\n${remedy}`);
  }
}
