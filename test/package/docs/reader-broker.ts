// The broker on which the tests run the docs. It checks that no example loses a message.

import { expect } from "vitest";
import { withoutPartition } from "../../../src/cluster/names/topic-name.ts";
import { connectAdmin } from "../../../src/entries/admin.ts";
import { connect, type Danube } from "../../../src/entries/main.ts";
import type { EmbeddedBroker } from "../../../src/entries/testing.ts";
import { startObservedBroker } from "../../../src/testing/start.ts";
import type { ClusterObserver } from "../../../src/testing/state/fault-effects.ts";
import { fedAttribute } from "./run-page.ts";

export interface ReaderBroker extends EmbeddedBroker {
  /** Starts a consumer for each subscription. Expects that each message of a reliable topic has then been consumed. */
  expectNothingLost(): Promise<void>;
}

/** Consumes the backlog of a subscription, whatever its type. */
async function drain(danube: Danube, broker: EmbeddedBroker, topic: string, subscription: string): Promise<void> {
  const subscribeAs = (type: "shared" | "exclusive" | "failover" | "key-shared") =>
    danube.subscribe({ topic, subscription, type });
  await using consumer = await subscribeAs("shared")
    .catch(() => subscribeAs("exclusive"))
    .catch(() => subscribeAs("failover"))
    .catch(() => subscribeAs("key-shared"));
  await Promise.race([consumer.run(() => {}), broker.acknowledged(topic, subscription)]);
}

export async function startReaderBroker(): Promise<ReaderBroker> {
  const consumed = new Set<string>();
  const observer: ClusterObserver = {
    onLoss() {},
    onOverflow() {},
    onConsumed(topic, subscription, { offset }) {
      // The CLI's temporary subscriptions can rewind here, but not on the broker that most readers have.
      if (!subscription.startsWith("danube-consume-")) {
        consumed.add(`${topic} ${offset}`);
      }
    },
  };
  const { broker } = await startObservedBroker({}, observer);

  async function expectNothingLost(): Promise<void> {
    await using danube = connect({ brokers: broker.urls, onEvent() {} });
    await using admin = connectAdmin(broker.adminUrl);
    const names = broker.topics().flatMap(({ topic, dispatch }) => (dispatch === "reliable" ? topic : []));
    const findUnconsumed = (name: string) =>
      broker.messages(name).filter(({ attributes }, i) => !attributes[fedAttribute] && !consumed.has(`${name} ${i}`));
    for (const topic of new Set(names.filter((name) => findUnconsumed(name).length > 0).map(withoutPartition))) {
      for (const subscription of await admin.subscriptions.list(topic)) {
        await drain(danube, broker, topic, subscription);
      }
    }
    const lost = names.flatMap(findUnconsumed).map(({ topic, text }) => `${topic}: ${text}`);
    expect(lost, "messages that no consumer can receive").toEqual([]);
  }
  return Object.assign(broker, { expectNothingLost });
}
