import { connect as connectNats } from "@nats-io/transport-node";
import { connect } from "../src/entries/main.ts";
import { now } from "../src/lib/time.ts";
import { ourLatency } from "./latency.ts";
import { freshTopic, payload } from "./loads.ts";
import { withNats } from "./nats.ts";
import { inTurn, type Setting, setting, settingLine } from "./rounds.ts";
import { withBroker } from "./servers.ts";
import { median } from "./table.ts";

type Times = { medianMs: number; p99Ms: number; perSecond?: number };
const atOnce = 64;

/**
 * Measures request/reply. The requester and the responder run in this process, on separate connections. nats.js uses
 * core NATS, which neither stores nor acknowledges messages.
 */
export function requests(options: Setting & { json: boolean }): Promise<void> {
  return withBroker(({ brokers, what }) =>
    withNats(async (_, servers) => {
      await using asking = connect({ brokers });
      await using answering = connect({ brokers });
      const topic = freshTopic();
      const service = await answering.subscribe({ topic, subscription: "bench", create: { dispatch: "reliable" } });
      void service.run(({ reply, bytes }) => reply(bytes), { concurrency: atOnce, order: "none" });
      const { request } = await asking.createRequester({ topic, replyTopic: freshTopic() });
      const rows = [
        { name: "one send and its delivery", run: (seconds: number) => ourLatency(asking, seconds) },
        { name: "request()", run: timed(() => request(payload)) },
      ];
      const [here, there] = servers ? [await connectNats({ servers }), await connectNats({ servers })] : [];
      if (here && there) {
        there.subscribe("echo", { callback: (_, message) => void message.respond(message.data) });
        await there.flush();
        rows.push({ name: "nats.js", run: timed(() => here.request("echo", payload, { timeout: 30_000 })) });
      } else {
        console.error("nats.js: not run: nats-server is not installed");
      }
      const rounds = await inTurn<Times>(rows, options.rounds, options.seconds);
      await Promise.all([here?.close(), there?.close()]);
      const lines = rows.map(({ name }, i) => {
        const of = (read: (own: Times, first: Times) => number) =>
          Number(median(rounds.map((round) => read(round[i] as Times, round[0] as Times))).toPrecision(3));
        return {
          name,
          "median, ms": of((own) => own.medianMs),
          "to one send": of((own, first) => own.medianMs / first.medianMs),
          "99 %, ms": of((own) => own.p99Ms),
          ...(i > 0 && { [`a second, ${atOnce} at once`]: of((own) => own.perSecond ?? 0) }),
        };
      });
      const told = { ...setting(options), servers: what };
      console.log(options.json ? JSON.stringify({ ...told, rows: lines }) : settingLine(told));
      if (!options.json) {
        console.table(Object.fromEntries(lines.map(({ name, ...figures }) => [name, figures])));
      }
    }),
  );
}

/** Measures latency with sequential requests, then throughput with concurrent requests. */
function timed(ask: () => Promise<unknown>): (seconds: number) => Promise<Times> {
  async function loop(seconds: number): Promise<number[]> {
    const took: number[] = [];
    for (const until = now() + seconds * 1_000; now() < until; ) {
      const askedAt = now();
      await ask();
      took.push(now() - askedAt);
    }
    return took;
  }
  return async (seconds) => {
    const took = (await loop(seconds)).sort((a, b) => a - b);
    const since = now();
    const all = await Promise.all(Array.from({ length: atOnce }, () => loop(seconds)));
    const perSecond = (1_000 * all.flat().length) / (now() - since);
    return { medianMs: median(took), p99Ms: took[Math.floor(0.99 * took.length)] as number, perSecond };
  };
}
