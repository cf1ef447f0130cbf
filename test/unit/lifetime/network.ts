import { CallFailure } from "../../../src/transport/call-failure.ts";
import { type SimulatedBrokers, simulatedBrokers } from "../support/simulated-brokers.ts";

export interface LifetimeOptions {
  /** Schedules `work` after `ms` milliseconds. */
  later(work: () => void, ms: number): void;
  /** Makes transports ignore signals, timeouts and closing, as a user's interceptor can. */
  deaf?: boolean | undefined;
  /** The first lookup does not reach its broker. */
  firstLookupFails?: boolean | undefined;
  /** Topics owned by the second broker. Other topics are created on the broker that receives the request. */
  elsewhere?: readonly string[] | undefined;
}

export interface LifetimeBrokers extends Pick<SimulatedBrokers, "urls" | "transport"> {
  /** Stops or resumes responses to all calls, including those in flight. */
  silence(silent: boolean): void;
  /** Kills the owner of a topic. The other broker takes over shortly afterwards. */
  killOwner(topic: string): void;
  /** Method names of the calls in flight. */
  inFlight(): string[];
  /** Number of open transports. */
  open(): number;
}

const takesMs = 1;
const failoverMs = 5;

/** Two simulated brokers on a deterministic network, where each response takes one millisecond. */
export function lifetimeBrokers({ later, deaf, firstLookupFails, elsewhere = [] }: LifetimeOptions): LifetimeBrokers {
  const [first, second] = ["http://a:1", "http://b:1"];
  let isSilent = false;
  let lookupFails = firstLookupFails === true;
  const { urls, transport, owners, down, underWay, ...brokers }: SimulatedBrokers = simulatedBrokers({
    urls: [first, second],
    deaf,
    deliver: (url, arrive) => later(() => isSilent || down.has(url) || arrive(), takesMs),
    travel(call, arrive) {
      if (!isSilent) {
        later(() => {
          if (lookupFails && call.method === "TopicLookup") {
            lookupFails = false;
            call.fail(new CallFailure("unreachable", `cannot connect to ${call.url}`));
          } else if (!isSilent || down.has(call.url)) {
            arrive()();
          }
        }, takesMs);
      }
    },
  });
  const give = (topics: readonly string[], url: string) => topics.forEach((topic) => void owners.set(topic, url));
  give(elsewhere, second);
  return {
    urls,
    transport,
    silence(isOn) {
      isSilent = isOn;
    },
    killOwner(topic) {
      const owner = owners.get(topic) ?? "";
      brokers.kill(owner);
      later(() => give(brokers.topicsOf(owner), owner === first ? second : first), failoverMs);
    },
    inFlight: () => [...underWay].map(({ method }) => method),
    open: () => brokers.open().length,
  };
}
