import type { ConnectRouter } from "@connectrpc/connect";
import { sleep } from "../lib/sleep.ts";
import { has } from "../protocol/features.ts";
import { createAcknowledged } from "./acknowledged.ts";
import type { AccessRecords } from "./admin/access.ts";
import type { AdminCluster } from "./admin/cluster.ts";
import { registerAdminServices } from "./admin/service.ts";
import { createAround } from "./around.ts";
import { type Broker, createBroker } from "./broker.ts";
import { createClusterTopics, type ServedTopic } from "./cluster-topics.ts";
import { connectCalls } from "./connect-calls.ts";
import { registerConsumerService } from "./consumers/service.ts";
import { createTopic } from "./create-topic.ts";
import { createAcceptedCredentials } from "./credentials.ts";
import { createFailures } from "./failures.ts";
import { watchTimers } from "./faked-timers.ts";
import { createFaults } from "./faults.ts";
import type { RequestHandler } from "./http2/exchange.ts";
import { registerLegacyServices } from "./legacy-services.ts";
import { messageCalls } from "./message-calls.ts";
import { messageInJson } from "./message-in-json.ts";
import { createMetadata, type TopicRecord } from "./metadata.ts";
import { removeMissing } from "./missing-calls.ts";
import { resolveBrokerOptions } from "./options.ts";
import { retainPorts } from "./ports.ts";
import { createProxy } from "./proxy.ts";
import { createPublish } from "./publish.ts";
import { registerSchemaService } from "./schema/service.ts";
import { createHttp2Server, type Server } from "./server.ts";
import { type Advertised, registerServices } from "./services.ts";
import type { Shared } from "./shared.ts";
import { maxAccepted } from "./topic.ts";
import { createTopicNames } from "./topic-names.ts";
import { topicState } from "./topic-state.ts";
import type { BrokerOptions, EmbeddedBroker } from "./types.ts";
import type { WebServer } from "./web/server.ts";

/** How long a topic rejects messages before it is unloaded. */
const drainMs = 20;

/** A broker together with its servers and lifecycle state. */
interface Node {
  readonly broker: Broker;
  readonly server: Server;
  /** The admin server, if the admin API has a separate port. */
  readonly admin: Server | undefined;
  readonly handler: RequestHandler;
  deaths: number;
  /** Aborted when the broker is killed, and then replaced. */
  lifetime: AbortController;
  cancelFailover: (() => void) | undefined;
}

/**
 * Starts the embedded broker, an in-memory gRPC server that implements the Danube protocol.
 *
 * By default, the broker emulates Danube 0.15.1. It has shorter delays than a real broker and omits most known bugs.
 * Use {@link BrokerOptions.faults} to enable those bugs. Use {@link BrokerOptions.generation} to emulate another
 * version.
 *
 * Rejects with a `TypeError` if an option is invalid. Rejects with a system error if a requested port is in use.
 *
 * @example
 * ```ts
 * await using broker = await startBroker({ brokers: 3 });
 * const danube = connect({ brokers: broker.urls });
 * const { send } = await danube.createProducer({ topic: "/default/orders" });
 * await send("hello");
 * console.log(broker.messages("/default/orders")[0]?.text);
 * ```
 */
export async function startBroker(options: BrokerOptions = {}): Promise<EmbeddedBroker> {
  const cluster = resolveBrokerOptions(options);
  const { version, count, standalone, port, adminPort, host, urlHost, advertisedHost, connectUrl, failoverMs, loadMs } =
    cluster;
  const scheme = options.tls ? "https" : "http";
  const metadata = createMetadata(options.namespaces ?? []);
  const faults = createFaults();
  const drained = new Set<number>();
  const access: AccessRecords = { roles: new Map(), bindings: new Map() };
  const releasePorts = retainPorts();
  const stopWatching = watchTimers();
  const nodes: Node[] = [];
  const failures = createFailures(version);
  const credentials = createAcceptedCredentials(options, version, failures);
  const { dispatch } = cluster;
  const { timers } = dispatch;
  const servesAgain = standalone && has(version, "restartsServe");
  const shared: Shared = {
    metadata,
    options,
    standalone,
    version,
    failures,
    topicNames: createTopicNames(version, failures),
    credentials,
    dispatch,
    serve: (record) => (standalone ? void at(0).broker.load(record) : assign(record, leastLoaded())),
    publish: (topic, payload, options) => publish(topic, payload, options),
  };

  const at = (i: number): Node => {
    const node = nodes[i];
    if (!node) {
      throw new RangeError(`broker index ${i} is out of range: expected 0 to ${nodes.length - 1}`);
    }
    return node;
  };
  const urlOf = (i: number) => `${scheme}://${advertisedHost}:${at(i).server.port()}`;
  const proxy = options.proxy
    ? createProxy({ host, tls: options.tls, route: (name) => routeTo(name)?.handler })
    : undefined;
  const behindProxy = options.proxy === true || connectUrl !== undefined;
  const advertised = (i: number): Advertised => {
    const brokerUrl = proxy ? `http://broker-${i}.danube:6650` : urlOf(i);
    return {
      brokerUrl,
      connectUrl: proxy ? `${scheme}://${advertisedHost}:${proxy.server.port()}` : (connectUrl ?? brokerUrl),
      listening: `${host.includes(":") ? `[${host}]` : host}:${at(i).server.port()}`,
    };
  };

  function routeTo(name: string | undefined): Node | undefined {
    const alive = nodes.filter((node) => node.server.listening());
    return name === undefined
      ? alive[Math.floor(Math.random() * alive.length)]
      : alive.find(({ broker }) => advertised(broker.index).brokerUrl === name);
  }

  /** Returns the index of the running broker with the fewest topics. */
  function leastLoaded(except?: number): number | undefined {
    const loads = nodes.map(({ broker, server }) => ({
      index: broker.index,
      up: server.listening() && broker.index !== except && !drained.has(broker.index),
      topics: [...metadata.topics.values()].filter((record) => record.owner === broker.index).length,
    }));
    return loads.filter(({ up }) => up).sort((a, b) => a.topics - b.topics)[0]?.index;
  }

  function assign(record: TopicRecord, index: number | undefined): void {
    record.owner = index;
    timers.after(loadMs, () => {
      const node = record.owner === undefined ? undefined : nodes[record.owner];
      if (node?.server.listening()) {
        node.broker.load(record);
      }
    });
  }

  /** Finds a running broker that has the topic loaded. If several brokers have it loaded, prefers the topic's owner. */
  function servedTopic({ name, owner }: TopicRecord): ServedTopic | undefined {
    const holders = nodes.filter(({ broker, server }) => server.listening() && broker.loaded.has(name));
    const { broker } = holders.find((node) => node.broker.index === owner) ?? holders[0] ?? {};
    const topic = broker?.loaded.get(name);
    return broker && topic && !topic.draining ? { topic, broker: broker.index } : undefined;
  }

  function recordOf(topic: string): TopicRecord {
    const record = metadata.topics.get(topic);
    if (!record) {
      throw new RangeError(`topic ${topic} not found`);
    }
    return record;
  }

  async function unload(record: TopicRecord, next: number | undefined): Promise<void> {
    const holders = nodes.filter(({ broker }) => broker.loaded.has(record.name));
    for (const { broker } of holders) {
      (broker.loaded.get(record.name) as { draining: boolean }).draining = true;
    }
    await sleep(drainMs);
    // Also unload the topic from brokers that started while it was draining. Otherwise, the next owner would not
    // receive the log.
    for (const { broker } of nodes) {
      broker.unload(record.name);
    }
    assign(record, next);
  }

  /** Moves a reliable topic to another broker. A non-reliable topic is left without an owner. */
  function unloadFromOwner(record: TopicRecord): Promise<void> {
    return unload(record, record.reliable ? (leastLoaded(record.owner) ?? record.owner) : undefined);
  }

  const topics = createClusterTopics(metadata, servedTopic);
  const publish = createPublish(topics);
  const adminUrlOf = (i: number) => `${scheme}://${urlHost}:${(at(i).admin ?? at(i).server).port()}`;
  const adminCluster: AdminCluster = {
    brokers: () =>
      nodes
        .filter(({ server }) => server.listening())
        .map(({ broker: { index } }) => ({ index, url: urlOf(index), adminUrl: adminUrlOf(index) })),
    drained,
    unload: unloadFromOwner,
    remove(record) {
      record.owner = undefined;
      for (const { broker } of nodes) {
        if (broker.loaded.get(record.name)?.record === record) {
          broker.unload(record.name);
        }
      }
    },
  };

  for (let index = 0; index < count; index++) {
    const broker = createBroker(index, shared);
    const around = createAround({ index, faults, credentials, deaths: () => at(index).deaths });
    const answering = (routes: (router: ConnectRouter) => void) =>
      connectCalls(routes, (call) => faults.count(call, index));
    const administered = (router: ConnectRouter) =>
      registerAdminServices(router, { broker, shared, cluster: adminCluster, around }, access);
    const others = answering((router) => {
      registerServices(router, { broker, shared, advertised, proxy: behindProxy, around });
      registerConsumerService(router, { broker, shared, around });
      registerSchemaService(router, { broker, shared, around });
      registerLegacyServices(router, { shared, around });
      administered(router);
      removeMissing(router, version, shared.dispatch.faults);
    });
    const ofMessages = messageCalls({ broker, shared, around });
    const handler: RequestHandler = (exchange) => (ofMessages.get(exchange.path) ?? others)(exchange);
    const server = createHttp2Server({ host, port: port === 0 ? 0 : port + index, tls: options.tls, handler });
    const admin =
      adminPort === undefined
        ? undefined
        : createHttp2Server({
            host,
            port: adminPort === 0 ? 0 : adminPort + index,
            // The admin port does not require client certificates.
            tls: options.tls && { cert: options.tls.cert, key: options.tls.key },
            handler: answering(administered),
          });
    nodes.push({
      broker,
      server,
      admin,
      handler,
      deaths: 0,
      lifetime: new AbortController(),
      cancelFailover: undefined,
    });
  }
  let web: WebServer | undefined;
  try {
    for (const { server, admin } of nodes) {
      await server.start();
      await admin?.start();
    }
    await proxy?.server.start();
    web = await startWeb();
  } catch (error) {
    // Stop the servers that have already started, for example if a later port is in use.
    await close();
    throw error;
  }

  async function startWeb(): Promise<WebServer | undefined> {
    if (!cluster.web) {
      return undefined;
    }
    // Loaded on demand, because it imports Node's HTTP modules.
    const { startWebServer } = await import("./web/server.ts");
    const route = (name: string | undefined) => {
      const node = routeTo(name);
      return node && { handler: node.handler, killed: node.lifetime.signal };
    };
    return startWebServer({ ...cluster.web, host, tls: options.tls, route });
  }

  async function kill(i: number): Promise<void> {
    const node = at(i);
    node.deaths++;
    node.lifetime.abort();
    node.lifetime = new AbortController();
    await Promise.all([node.server.stop(), node.admin?.stop()]);
    for (const [name, { record }] of [...node.broker.loaded]) {
      node.broker.unload(name, "killed");
      // Real brokers persist checkpoints only on a clean unload.
      record.log?.checkpoints.clear();
      if (dispatch.faults.has("killed-broker-loses-log")) {
        record.log = undefined;
      }
    }
    if (!standalone) {
      node.cancelFailover?.();
      node.cancelFailover = timers.after(failoverMs, () => {
        for (const record of metadata.topics.values()) {
          if (record.owner === i) {
            assign(record, leastLoaded(i) ?? i);
          }
        }
      });
    }
  }

  async function restart(i: number): Promise<void> {
    const node = at(i);
    if (node.server.listening()) {
      await kill(i);
    }
    node.cancelFailover?.();
    await Promise.all([node.server.start(), node.admin?.start()]);
    for (const record of metadata.topics.values()) {
      if (record.owner === i || servesAgain) {
        node.broker.load(record);
      }
    }
  }

  async function close(): Promise<void> {
    stopWatching();
    timers.close();
    faults.end();
    web?.stop();
    await Promise.all([...nodes.flatMap(({ server, admin }) => [server.stop(), admin?.stop()]), proxy?.server.stop()]);
    await releasePorts();
  }

  return {
    adminUrl: adminUrlOf(0),
    webUrl: web && `${scheme}://${urlHost}:${web.port}`,
    urls: proxy ? [advertised(0).connectUrl] : nodes.map(({ server }) => `${scheme}://${urlHost}:${server.port()}`),
    messages: (topic) => metadata.topics.get(topic)?.accepted.slice(-maxAccepted).map(messageInJson) ?? [],
    topics: () => {
      const brokers = nodes.map(({ broker }) => broker);
      return [...metadata.topics.values()].map((record) => topicState(record, brokers));
    },
    async createTopic(topic, options) {
      for (const record of createTopic(shared, topic, options)) {
        shared.serve(record);
        await topics.served(record.name);
      }
    },
    publish,
    acknowledged: createAcknowledged(topics),
    calls: (rpc, broker) => faults.calls(rpc, broker),
    kill,
    restart,
    moveTopic: async (topic, i) => unload(recordOf(topic), at(i).broker.index),
    unloadTopic: async (topic) => unloadFromOwner(recordOf(topic)),
    fault: (fault) => faults.add(fault),
    close,
    [Symbol.asyncDispose]: close,
  };
}
