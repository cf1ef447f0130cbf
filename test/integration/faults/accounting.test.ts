import type { ConnectOptions } from "@danube-messaging/client";
import type { BrokerOptions } from "@danube-messaging/client/testing";
import { describe, expect, test } from "vitest";
import { sleep } from "../../../src/lib/timers.ts";
import { createEmbeddedFixture, type Fixture } from "../../stress/soak/fixture.ts";
import { producerConfigs } from "../../stress/soak/publisher.ts";
import { runRound } from "../../stress/soak/round.ts";
import { seeded } from "../../support/random.ts";
import { refusingPort } from "../../support/refusing-port.ts";
import { connect } from "./connect.ts";

// Each scenario injects one fault while producers of every ordering mode send numbered messages. Acknowledged messages
// must arrive, failed sends must report the correct outcome, and only attempts with an unknown outcome may cause
// duplicates. test/stress/soak injects such faults at random.

interface Scenario {
  brokers?: BrokerOptions;
  client?(fixture: Fixture, misrouting: Switch): Partial<ConnectOptions>;
  act(fixture: Fixture, topics: readonly string[], misrouting: Switch): Promise<void>;
}

/** A flag that a scenario toggles and that the client's callbacks read. */
interface Switch {
  enabled: boolean;
}

const unresolvableUrl = "http://no-such-broker.invalid:6650";
const refusingUrl = `http://127.0.0.1:${await refusingPort()}`;
const wait = (ms: number) => sleep(ms);
const unreliable = { dispatch: "non-reliable" } as const;

const scenarios: Record<string, Scenario> = {
  "a topic owner is killed and its topics fail over": {
    act: (fixture) => killed(fixture, [0]),
  },
  "a topic owner is restarted": {
    act: async ({ embedded }) => embedded?.restart(0),
  },
  "all brokers are killed and restarted": {
    act: (fixture) => killed(fixture, [0, 1, 2], 500),
  },
  "topics are repeatedly moved and unloaded": {
    async act({ embedded }, topics) {
      for (const turn of [0, 1, 2, 3]) {
        await Promise.all(
          topics.map((topic, i) =>
            turn === 2 ? embedded?.unloadTopic(topic) : embedded?.moveTopic(topic, (i + turn) % 3),
          ),
        );
        await wait(150);
      }
    },
  },
  "a broker hangs without closing its connections": {
    client: () => ({ attemptTimeoutMs: 400 }),
    act: ({ relays }) =>
      applyToEach(relays, async (relay) => {
        relay.freeze(true);
        await wait(900);
        relay.freeze(false);
      }),
  },
  "connections are cut in the middle of a request": {
    act: ({ relays }) => cutRepeatedly(relays, "request"),
  },
  "connections are cut in the middle of a response": {
    act: ({ relays }) => cutRepeatedly(relays, "response"),
  },
  "connections are temporarily refused": {
    act: ({ relays }) =>
      applyToEach(relays, async (relay) => {
        await relay.refuse(true);
        await wait(400);
        await relay.refuse(false);
      }),
  },
  "the network is slow": {
    client: () => ({ attemptTimeoutMs: 1_000 }),
    async act({ relays }) {
      for (const relay of relays) {
        relay.slow(100);
      }
      await wait(3_000);
      for (const relay of relays) {
        relay.slow(undefined);
      }
    },
  },
  "the first brokers in the seed list are unreachable": {
    client: ({ urls }) => ({ brokers: [unresolvableUrl, refusingUrl, ...urls] }),
    act: (fixture) => killed(fixture, [2]),
  },
  "broker host names stop resolving": {
    client: ({ mapBrokerUrl }, misrouting) => ({
      mapBrokerUrl: (url) => (misrouting.enabled ? unresolvableUrl : mapBrokerUrl(url)),
    }),
    act: (fixture, _, misrouting) => misroute(fixture, misrouting),
  },
  "broker addresses form a redirect loop": {
    client: ({ mapBrokerUrl, urls }, misrouting) => ({
      mapBrokerUrl: (url) => {
        const correctUrl = mapBrokerUrl(url);
        return misrouting.enabled ? (urls[(urls.indexOf(correctUrl) + 1) % urls.length] as string) : correctUrl;
      },
    }),
    act: (fixture, _, misrouting) => misroute(fixture, misrouting),
  },
  "a proxy reports no healthy upstream": {
    async act({ embedded }) {
      embedded?.fault({ rpc: "SendMessage", code: 14, message: "no healthy upstream", times: 60 });
      embedded?.fault({ rpc: "TopicLookup", code: 14, message: "no healthy upstream", times: 10 });
      await wait(1_000);
    },
  },
  "responses are lost": {
    async act({ embedded }) {
      embedded?.fault({ rpc: "SendMessage", drop: "response", times: 5 });
      embedded?.fault({ rpc: "CreateProducer", drop: "response", times: 3 });
      await wait(800);
    },
  },
};

async function misroute({ embedded }: Fixture, misrouting: Switch): Promise<void> {
  misrouting.enabled = true;
  // Forces new lookups.
  await embedded?.restart(0);
  await embedded?.restart(1);
  await wait(1_500);
  misrouting.enabled = false;
}

async function killed({ embedded }: Fixture, indexes: number[], ms = 1_500): Promise<void> {
  await Promise.all(indexes.map((i) => embedded?.kill(i)));
  await wait(ms);
  await Promise.all(indexes.map((i) => embedded?.restart(i)));
}

async function applyToEach<T>(items: readonly T[], fn: (item: T) => Promise<void>): Promise<void> {
  for (const item of items) {
    await fn(item);
  }
}

async function cutRepeatedly(relays: Fixture["relays"], direction: "request" | "response"): Promise<void> {
  for (const bytes of [5, 50, 500, 1_500]) {
    for (const relay of relays) {
      relay.cutWithin(direction, bytes);
    }
    await wait(250);
  }
}

const allProducerConfigs = [
  ...producerConfigs,
  { name: "unreliable", options: { ...unreliable, sendTimeoutMs: 90_000 }, mayFail: () => false },
];

describe.concurrent("every message is accounted for when", () => {
  for (const [label, { brokers, client, act }] of Object.entries(scenarios)) {
    test(label, { timeout: 240_000 }, async () => {
      const fixture = await createEmbeddedFixture(brokers);
      const misrouting = { enabled: false };
      let listener: Parameters<Parameters<typeof runRound>[0]["listen"]>[0] = () => {};
      const danube = connect({
        brokers: fixture.urls,
        mapBrokerUrl: fixture.mapBrokerUrl,
        attemptTimeoutMs: 2_000,
        backoff: { maxMs: 300 },
        onEvent: (event) => listener(event),
        ...client?.(fixture, misrouting),
      });
      try {
        const listen = (to: typeof listener) => {
          listener = to;
        };
        const options = {
          danube,
          fixture,
          random: seeded(1),
          name: "accounting",
          producerConfigs: allProducerConfigs,
          settleMs: 120_000,
        };
        const { reports } = await runRound({ ...options, listen }, async (topics) => {
          await wait(200);
          await act(fixture, topics, misrouting);
          await wait(200);
        });
        for (const [configName, { sent, acknowledged, lost, violations }] of Object.entries(reports)) {
          expect({ manner: configName, lost, wrong: violations }).toEqual({ manner: configName, lost: [], wrong: [] });
          // Producers that time out after 400 ms or do not retry unknown outcomes may get few acknowledgements.
          if (configName !== "hasty" && configName !== "once") {
            expect(acknowledged, `${configName}, ${sent} sent`).toBeGreaterThan(10);
          }
        }
        // Verify that the fault had an effect.
        expect(danube.status().events.map(({ type }) => type)).toContain("retrying");
      } finally {
        await danube.close({ timeoutMs: 0 });
        await fixture.close();
      }
    });
  }
});
