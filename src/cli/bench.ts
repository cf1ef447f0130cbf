import type { Danube } from "../entries/main.ts";
import { shellCommand } from "../lib/shell-command.ts";
import { formatJsonReport, formatTextReport, type Report } from "./bench/report.ts";
import { measureLatency, measureThroughput, minPayloadBytes, type Workload, watchArrivals } from "./bench/workloads.ts";
import { type Command, defineCommand } from "./command.ts";
import { adminUrlOption, connectClient, connectionOptions } from "./connection.ts";
import { describeError } from "./describe-error.ts";
import { createEventReporter } from "./event-reporter.ts";
import { interruptedExitCode, watchInterrupt } from "./interrupt.ts";
import { cliName } from "./invocation.ts";
import { withLazyAdmin } from "./lazy-admin.ts";
import type { Values } from "./options.ts";
import { print, printError } from "./output.ts";
import { parseDuration, parseInteger, withUsageErrors } from "./usage.ts";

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
  ...adminUrlOption,
} as const;

export const bench: Command = defineCommand({
  name: "bench",
  description: `
Benchmark the brokers using a temporary topic. Measures publish and end-to-end throughput, then acknowledgement and
delivery latency at a fixed rate. Latency is measured from each message's scheduled send time, so it includes time spent
waiting for a stalled broker.

  danube-js bench
  danube-js bench --rate 1000 --for 1m`,
  options: { ...options, ...connectionOptions },
  run,
});

type BenchValues = Values<typeof options & typeof connectionOptions>;

async function run(values: BenchValues): Promise<number> {
  const rate = parseInteger("rate", values.rate, 1, 1_000_000);
  const durationMs = parseDuration("for", values.for) ?? 5_000;
  const size = parseInteger("size", values.size, minPayloadBytes, 4_000_000) ?? 1_024;
  const atOnce = parseInteger("at-once", values["at-once"], 1, 200) ?? 64;
  const dispatch = values["non-reliable"] ? "non-reliable" : "reliable";
  const topic = `/${values.namespace ?? "default"}/danube-bench-${crypto.randomUUID().slice(0, 8)}`;
  const log = (line: string) => values.quiet || printError(line);

  using interrupt = watchInterrupt();
  const reportEvent = createEventReporter();
  const danube = await connectClient(values, {
    // The warm-up and the first measurement publish without a subscription on purpose.
    onEvent: (event) => (event.type === "warning" && event.code === "SUBSCRIPTION_MISSING") || reportEvent(event),
  });
  let isTopicCreated = false;
  try {
    const producer = await withUsageErrors(() => danube.createProducer({ topic, dispatch, order: "none" }));
    isTopicCreated = true;
    log(`sending ${size}-byte messages to ${dispatch} topic ${topic}`);
    const workload: Workload = { producer, size, durationMs, signal: interrupt.signal };
    const report = await measure(danube, workload, { topic, dispatch, size, atOnce }, rate);
    if (!report) {
      return interruptedExitCode;
    }
    print(values.json ? formatJsonReport(report) : formatTextReport(report));
    return report.latency.received.count > 0 ? 0 : 1;
  } finally {
    await danube.close();
    if (isTopicCreated) {
      await deleteTopic(topic, values);
    }
  }
}

/** Runs the measurements and returns the report, or `undefined` if interrupted. */
async function measure(
  danube: Danube,
  workload: Workload,
  settings: Pick<Report, "topic" | "dispatch" | "size" | "atOnce">,
  targetRate: number | undefined,
): Promise<Report | undefined> {
  const { signal } = workload;
  const { topic, atOnce } = settings;
  // Warm up the JIT compiler.
  await measureThroughput({ ...workload, durationMs: Math.min(1_000, workload.durationMs) }, atOnce);
  const published = targetRate === undefined ? await measureThroughput(workload, atOnce) : undefined;
  const subscription = await danube.subscribe({ topic, subscription: "bench", type: "exclusive" });
  const arrivals = watchArrivals(subscription);
  const consumed = targetRate === undefined ? await measureThroughput(workload, atOnce, arrivals) : undefined;
  const rate = targetRate ?? halfRate(consumed as NonNullable<typeof consumed>);
  const latency = await measureLatency(workload, rate, arrivals);
  subscription.stop();
  await arrivals.ended;
  return signal.aborted ? undefined : { ...settings, published, consumed, rate, latency };
}

/** Half the measured rate in messages/s, rounded to one significant digit. */
function halfRate({ messages, ms }: { messages: number; ms: number }): number {
  return Math.max(1, Number(((messages / ms) * 500).toPrecision(1)));
}

async function deleteTopic(topic: string, values: BenchValues): Promise<void> {
  try {
    if (!(await withLazyAdmin(values, ({ topics }) => topics.delete(topic)))) {
      throw new Error("topic not found by the admin API");
    }
  } catch (error) {
    const hint = `Run \`${shellCommand(`${cliName} topics delete`, [topic])}\` to delete it`;
    printError(`danube: could not delete temporary topic ${topic}: ${describeError(error)}\n${hint}`);
  }
}
