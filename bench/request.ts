import { connect as connectNats } from "@nats-io/transport-node";
import { connect } from "../src/entries/main.ts";
import { now } from "../src/lib/time.ts";
import { measureClientLatency } from "./latency.ts";
import { withNats } from "./nats.ts";
import { formatRunInfo, getRunInfo, type RunSettings, runRounds } from "./rounds.ts";
import { withBroker } from "./servers.ts";
import { median } from "./table.ts";
import { payload, uniqueTopic } from "./workloads.ts";

type Timings = { medianMs: number; p99Ms: number; perSecond?: number };
const concurrency = 64;

/**
 * Measures request/reply. The requester and the responder run in this process, on separate connections. nats.js uses
 * core NATS, which neither stores nor acknowledges messages.
 */
export function benchRequests(options: RunSettings & { json: boolean }): Promise<void> {
  return withBroker(({ brokers, description }) =>
    withNats(async (_, servers) => {
      await using requester = connect({ brokers });
      await using responder = connect({ brokers });
      const topic = uniqueTopic();
      const service = await responder.subscribe({ topic, subscription: "bench", create: { dispatch: "reliable" } });
      void service.run(({ reply, bytes }) => reply(bytes), { concurrency, order: "none" });
      const { request } = await requester.createRequester({ topic, replyTopic: uniqueTopic() });
      const rows = [
        { name: "one send and its delivery", run: (seconds: number) => measureClientLatency(requester, seconds) },
        { name: "request()", run: createMeasurement(() => request(payload)) },
      ];
      const [natsRequester, natsResponder] = servers
        ? [await connectNats({ servers }), await connectNats({ servers })]
        : [];
      if (natsRequester && natsResponder) {
        natsResponder.subscribe("echo", { callback: (_, message) => void message.respond(message.data) });
        await natsResponder.flush();
        rows.push({
          name: "nats.js",
          run: createMeasurement(() => natsRequester.request("echo", payload, { timeout: 30_000 })),
        });
      } else {
        console.error("nats.js: not run: nats-server is not installed");
      }
      const rounds = await runRounds<Timings>(rows, options.rounds, options.seconds);
      await Promise.all([natsRequester?.close(), natsResponder?.close()]);
      const lines = rows.map(({ name }, i) => {
        const medianOf = (read: (timings: Timings, baseline: Timings) => number) =>
          Number(median(rounds.map((round) => read(round[i] as Timings, round[0] as Timings))).toPrecision(3));
        return {
          name,
          "median, ms": medianOf((timings) => timings.medianMs),
          "to one send": medianOf((timings, baseline) => timings.medianMs / baseline.medianMs),
          "99 %, ms": medianOf((timings) => timings.p99Ms),
          ...(i > 0 && { [`a second, ${concurrency} at once`]: medianOf((timings) => timings.perSecond ?? 0) }),
        };
      });
      const runInfo = { ...getRunInfo(options), servers: description };
      console.log(options.json ? JSON.stringify({ ...runInfo, rows: lines }) : formatRunInfo(runInfo));
      if (!options.json) {
        console.table(Object.fromEntries(lines.map(({ name, ...figures }) => [name, figures])));
      }
    }),
  );
}

/** Measures latency with sequential requests, then throughput with concurrent requests. */
function createMeasurement(request: () => Promise<unknown>): (seconds: number) => Promise<Timings> {
  async function loop(seconds: number): Promise<number[]> {
    const durations: number[] = [];
    for (const deadline = now() + seconds * 1_000; now() < deadline;) {
      const sentAt = now();
      await request();
      durations.push(now() - sentAt);
    }
    return durations;
  }
  return async (seconds) => {
    const durations = (await loop(seconds)).sort((a, b) => a - b);
    const startedAt = now();
    const results = await Promise.all(Array.from({ length: concurrency }, () => loop(seconds)));
    const perSecond = (1_000 * results.flat().length) / (now() - startedAt);
    return { medianMs: median(durations), p99Ms: durations[Math.floor(0.99 * durations.length)] as number, perSecond };
  };
}
