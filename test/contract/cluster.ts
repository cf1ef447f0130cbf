import { codeOf, equal, ok, rejection } from "./assert.ts";
import type { Case } from "./fixture.ts";
import { textsOf } from "./support.ts";

/** Owner lookup and producer creation. */
export const clusterCases: Case[] = [
  {
    name: "connect() performs no I/O",
    async run({ urls, refusing: [unreachable], connect }) {
      const { ready, status, close } = connect({ brokers: [`http://${unreachable}`, ...urls] });
      equal(status().counters.transports, 0, "transports");
      await ready();
      ok(
        status().connections.some(({ answered }) => answered),
        "a connection that received a response",
      );
      equal(status().state, "open");
      await close();
      equal(status().state, "closed");
    },
  },
  {
    name: "ready() rejects with UNAVAILABLE and lists every unreachable seed",
    async run({ refusing: [first, other], connect }) {
      const error = await rejection(connect({ brokers: [first, `http://${other}`] }).ready());
      equal((error as { code?: string }).code, "UNAVAILABLE");
      ok(error.message.includes(first) && error.message.includes(other), `both seeds in: ${error.message}`);
    },
  },
  {
    name: "accepts seed addresses without a URL scheme",
    async run({ urls, refusing: [unreachable], connect, topic }) {
      const hostPorts = urls.map((url) => url.replace("http://", ""));
      const { send } = await connect({ brokers: [unreachable, ...hostPorts] }).createProducer({ topic: topic() });
      await send("x");
    },
  },
  {
    name: "createProducer() fails with TIMEOUT if no broker is reachable",
    async run({ refusing: [unreachable], connect, topic }) {
      const error = await rejection(
        connect({ brokers: `http://${unreachable}` }).createProducer({ topic: topic(), createTimeoutMs: 1_500 }),
      );
      equal((error as { code?: string }).code, "TIMEOUT");
      equal((error.cause as { code?: string }).code, "UNAVAILABLE");
    },
  },
  {
    name: "a topic created through one seed broker is reachable through all seed brokers",
    async run({ urls, connect, topic, read }) {
      const name = topic();
      await connect({ brokers: [urls[0] as string] }).createProducer({ topic: name, dispatch: "reliable" });
      const reader = await read(name);
      for (const url of urls) {
        const { send } = await connect({ brokers: [url] }).createProducer({ topic: name, name: `from ${url}` });
        await send(url);
      }
      equal(
        (await reader.take(urls.length)).map(({ text }) => text),
        urls,
      );
    },
  },
  {
    name: "publishes to topics that are distributed across all brokers",
    async run({ urls, brokerUrls, connect, topic }) {
      const danube = connect({ brokers: [urls[0] as string] });
      const reached = ({ url, brokerUrl }: { url: string; brokerUrl: string }) =>
        brokerUrls.includes(url) ? url : brokerUrl;
      const countOwners = () => new Set(danube.status().owners.map(reached)).size;
      // A real cluster prefers its least loaded broker, which first has to catch up with the topics of earlier cases.
      for (let round = 0; round < 20 && countOwners() < brokerUrls.length; round++) {
        const topics = Array.from({ length: 9 }, (_, i) => topic(`spread${round}-${i}`));
        await Promise.all(
          topics.map(async (name) => {
            const { send } = await danube.createProducer({ topic: name });
            await send("x");
          }),
        );
      }
      equal(countOwners(), brokerUrls.length, "brokers that own a topic");
      const inUse = danube.status().connections.map(({ url, brokerUrl }) => `${url} ${brokerUrl}`);
      equal(inUse.length, new Set(inUse).size, "one connection per broker");
    },
  },
  {
    name: "concurrent producers share one lookup per topic and one connection per broker",
    async run({ urls, brokerUrls, connect, topic }) {
      const danube = connect();
      const name = topic();
      await danube.createProducer({ topic: name });
      const { lookups } = danube.status().counters;
      await Promise.all(Array.from({ length: 50 }, (_, i) => danube.createProducer({ topic: name, name: `p${i}` })));
      equal(danube.status().counters.lookups, lookups, "no further lookup");
      // Behind a proxy, calls that do not specify a broker use an additional connection.
      const maxConnections = new Set([...urls, ...brokerUrls]).size;
      ok(danube.status().connections.length <= maxConnections, "no more connections than brokers");
    },
  },
  {
    name: "concurrent producers create a new topic only once",
    async run({ connect, topic, read, findOwners }) {
      const danube = connect();
      const names = Array.from({ length: 8 }, (_, i) => `p${i}`);
      const create = (name: string) => danube.createProducer({ topic: topic(), name, dispatch: "reliable" });
      const producers = await Promise.all(names.map(create));
      const reader = await read(topic());
      await Promise.all(producers.map(({ send, name }) => send(name)));
      equal(textsOf(await reader.take(8)).sort(), names);
      const [owners] = await findOwners([topic()]);
      equal(owners?.length, 1, `number of owners (${owners})`);
    },
  },
  {
    name: "createProducer() fails immediately with NAMESPACE_NOT_FOUND for an unknown namespace",
    async run({ connect }) {
      // A client that kept retrying would fail with TIMEOUT instead.
      equal(await codeOf(connect().createProducer({ topic: "/no-such-namespace/topic" })), "NAMESPACE_NOT_FOUND");
    },
  },
  {
    name: "two producers with the same name can both send to a topic",
    async run({ connect, topic, read }) {
      const name = topic();
      const first = await connect().createProducer({ topic: name, name: "twin", dispatch: "reliable" });
      const second = await connect().createProducer({ topic: name, name: "twin" });
      const reader = await read(name);
      await first.send("1");
      await second.send("2");
      await first.send("3");
      equal(
        (await reader.take(3)).map(({ text }) => text),
        ["1", "2", "3"],
      );
    },
  },
  {
    name: "warns that brokers do not enforce exclusive producer access by default",
    async run({ connect, topic }) {
      const name = topic();
      const warnings: string[] = [];
      const danube = connect({ onEvent: (event) => event.type === "warning" && warnings.push(event.code) });
      const first = await danube.createProducer({ topic: name, name: "first", access: "exclusive" });
      await first.send("x");
      equal(warnings, ["ACCESS_NOT_ENFORCED"]);
      const second = await connect().createProducer({ topic: name, name: "second", access: "exclusive" });
      await second.send("y");
    },
  },
  {
    name: "enforces exclusive producer access within a client",
    async run({ connect, topic }) {
      const name = topic();
      const danube = connect();
      const [first, second] = await Promise.allSettled([
        danube.createProducer({ topic: name, name: "first", access: "exclusive" }),
        danube.createProducer({ topic: name, name: "beside" }),
      ]);
      equal(second.status === "rejected" ? (second.reason as { code?: string }).code : "created", "EXCLUSIVE_PRODUCER");
      ok(first.status === "fulfilled", "the first producer to be created");
      await first.value.close();
      await danube.createProducer({ topic: name, name: "shared" });
      const rejected = codeOf(danube.createProducer({ topic: name, name: "late", access: "exclusive" }));
      equal(await rejected, "EXCLUSIVE_PRODUCER");
    },
  },
  {
    name: "accepts a token even if the broker does not require authentication",
    async run({ connect, topic }) {
      let tokenCalls = 0;
      const danube = connect({ token: async () => `token-${++tokenCalls}` });
      const { send } = await danube.createProducer({ topic: topic() });
      await send("x");
      equal(tokenCalls, 1, "token requests");
    },
  },
];
