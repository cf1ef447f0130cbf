import { describe, expect } from "vitest";
import { setUp } from "../fixture.ts";
import type { Application } from "../harness/process.ts";
import { scenario } from "../harness/scenario.ts";

// Applications that create a producer or a client per request and never close it.

const messagesOf = (app: Application) => app.warnings().map(({ code, message }) => `${code} ${message}`);

describe("creating a producer for every request", () => {
  const topic = "/default/requests";

  scenario("warns once about leaked producers and suggests a fix", async (sim) => {
    const { app, danube } = await setUp(sim);
    const retained = [];
    for (let i = 0; i < 300; i++) {
      retained.push(await danube.createProducer({ topic, name: "web" }));
    }
    expect(messagesOf(app)).toEqual([
      expect.stringMatching(
        /^NOT_CLOSED possible leak: 100 producers named web are open for \/default\/requests; .*reuse it .*, or close\(\) each/,
      ),
    ]);
  });

  scenario("does not warn about producers that are closed or have distinct topics or names", async (sim) => {
    const { app, danube } = await setUp(sim);
    const retained = [];
    for (let i = 0; i < 300; i++) {
      await using _closed = await danube.createProducer({ topic, name: "web" });
      retained.push(await danube.createProducer({ topic: `/default/topic-${i}` }));
      retained.push(await danube.createProducer({ topic, name: `worker ${i}` }));
    }
    expect(messagesOf(app)).toEqual([]);
  });
});

describe("creating a client for every request", () => {
  scenario("does not warn about clients that are closed, unused or configured differently", async (sim) => {
    const { cluster, app } = await setUp(sim);
    const alias = (host: string) => cluster.urls.map((url) => url.replace("127.0.0.1", host));
    for (let i = 0; i < 120; i++) {
      const closed = app.connect({ brokers: alias("closed") });
      await closed.ready();
      await closed.close();
      app.connect({ brokers: alias("unused") });
      await app.connect({ brokers: alias(`broker-${i}`) }).ready();
      await app.connect({ token: `tenant-${i}` }).ready();
    }
    expect(messagesOf(app)).toEqual([]);
  });

  scenario("warns once per process about leaked clients", async (sim) => {
    const { app } = await setUp(sim);
    for (let i = 0; i < 600; i++) {
      await app.connect().ready();
    }
    expect(messagesOf(app)).toEqual([
      expect.stringMatching(
        /^NOT_CLOSED possible leak: \d+ clients for http:\/\/127\.0\.0\.1:\d+ are open .*reuse it .*, or close\(\) each/,
      ),
    ]);
  });
});
