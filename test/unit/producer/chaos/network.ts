import type { Random } from "../../support/random.ts";
import {
  type Call,
  type SentMessage,
  type SimulatedBrokers,
  simulatedBrokers,
} from "../../support/simulated-brokers.ts";
import { drawFault } from "./faults.ts";

export interface ChaosOptions {
  random: Random;
  /** Runs `work` after `ms` milliseconds. */
  later(work: () => void, ms: number): void;
  accept(message: SentMessage): void;
  log(line: string): void;
}

export interface ChaosBrokers extends Pick<SimulatedBrokers, "urls" | "transport" | "wasted"> {
  /** The fraction of calls that fail, and whether non-retryable failures are included. */
  readonly weather: { faults: number; final: boolean };
  change(weather: ChaosBrokers["weather"]): void;
  /** Moves a topic to another broker. */
  move(topic: string): void;
  /** Kills a broker, which loses its in-memory state and restarts later. */
  kill(url: string): void;
  /** Number of calls in flight, optionally only those of `method`. */
  inFlight(method?: string): number;
  /** Peak concurrency: SendMessage per topic and per key, CreateProducer per topic. */
  readonly peaks: { topic: number; key: number; creating: number };
  /** Number of open transports. */
  open(): number;
}

const topicOf = ({ request }: Call) => request.topicName ?? request.msgId?.topicName;

/** Three simulated brokers on a network that injects random faults. */
export function chaosBrokers({ random, later, accept, log }: ChaosOptions): ChaosBrokers {
  const brokers = simulatedBrokers({ urls: ["http://a:1", "http://b:1", "http://c:1"], travel, accept });
  const { urls, owners, down, underWay } = brokers;
  const weather = { faults: 0, final: false };
  const peaks = { topic: 0, key: 0, creating: 0 };
  const soon = (work: () => void) => later(work, random.below(3));
  const another = (url: string) => random.pick(urls.filter((one) => one !== url && !down.has(one)));

  /** Delivers a call and its response, or injects a fault. */
  function travel(call: Call, arrive: () => () => void): void {
    notePeaks(call);
    // A cancelled call may still reach the broker.
    const ghost = random.below(2) === 0;
    const act = () => (ghost || underWay.has(call) ? arrive() : () => {});
    const fault = random.next() < weather.faults && drawFault(random, call.method, weather.final);
    if (down.has(call.url)) {
      soon(arrive());
    } else if (!fault) {
      soon(() => soon(act()));
    } else {
      const { failure, acts } = fault;
      log(`  ${call.method} to ${call.url}: ${failure?.message ?? "no response"}, acts ${acts}`);
      soon(() => {
        if (acts === "before") {
          act();
        }
        soon(() => failure && call.fail(failure));
        if (acts === "late") {
          later(act, random.below(40));
        }
      });
    }
  }

  function notePeaks(call: Call): void {
    const same = [...underWay].filter((one) => one.method === call.method && topicOf(one) === topicOf(call));
    if (call.method === "SendMessage") {
      const ofKey = same.filter(({ request }) => request.routingKey === call.request.routingKey);
      peaks.topic = Math.max(peaks.topic, same.length);
      peaks.key = Math.max(peaks.key, ofKey.length);
    } else if (call.method === "CreateProducer") {
      peaks.creating = Math.max(peaks.creating, same.length);
    }
  }

  return {
    ...brokers,
    weather,
    change: (to) => void Object.assign(weather, to),
    move(topic) {
      const from = owners.get(topic);
      if (from !== undefined) {
        // The previous owner has either unloaded the topic or is about to.
        if (random.below(2) === 0) {
          brokers.unload(topic);
        }
        owners.set(topic, another(from));
        log(`move ${topic} from ${from} to ${owners.get(topic)}`);
      }
    },
    kill(url) {
      if (down.size === 0) {
        log(`kill ${url}`);
        brokers.kill(url);
        const moved = brokers.topicsOf(url).filter(() => random.below(2) === 0);
        later(() => moved.forEach((topic) => void owners.set(topic, another(url))), random.below(30));
        later(() => down.delete(url) && log(`${url} is back`), random.below(60));
      }
    },
    inFlight: (method) => [...underWay].filter((call) => method === undefined || call.method === method).length,
    peaks,
    open: () => brokers.open().length,
  };
}
