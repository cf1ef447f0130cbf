import { connect, type DanubeEvent } from "@danube-messaging/client";
import { expect, inject, onTestFinished, test } from "vitest";
import { startBrokerProcess } from "../../../scripts/embedded.ts";
import { documentedProxies } from "../../support/documented-proxies.ts";
import { freePort, startEnvoy } from "../../support/external-programs.ts";

const KiB = 1_024;
const proxies = inject("run").proxy === "envoy" ? { envoy: startEnvoy } : documentedProxies;
const burst = [300, 1, 70, 3_500, ...Array.from({ length: 300 }, () => 1), 300, 1_000];

test.each(Object.entries(proxies))(
  "publishes large messages, bursts after pauses, and a small message to another topic through %s",
  async (_, startProxy) => {
    const port = await freePort();
    const url = `http://127.0.0.1:${port}`;
    await using broker = await startBrokerProcess({ connectUrl: url });
    onTestFinished((await startProxy(port, broker.urls)).end);
    const events: DanubeEvent[] = [];
    await using danube = connect({ brokers: url, sendTimeoutMs: 30_000, onEvent: (event) => void events.push(event) });
    const documents = await danube.createProducer({ topic: "/default/documents", order: "none" });
    const audit = await danube.createProducer({ topic: "/default/audit" });

    for (let round = 0; round < 4; round++) {
      await documents.send(new Uint8Array(300 * KiB));
      await Promise.all([...burst.map((size) => documents.send(new Uint8Array(size * KiB))), audit.send("small")]);
      await new Promise((resolve) => setTimeout(resolve, 500));
    }

    expect(danube.status().producers.map(({ acknowledged }) => acknowledged)).toEqual([4 * (burst.length + 1), 4]);
    expect(events.filter(({ type }) => ["retrying", "disconnected"].includes(type))).toEqual([]);
  },
);
