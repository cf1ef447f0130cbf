import { create, type DescMessage, type MessageInitShape } from "@bufbuild/protobuf";
import {
  HealthCheckRequest_ClientType as ClientType,
  TopicLookupResponse_LookupType as LookupType,
} from "../../../gen/danube/danube_api_pb.ts";
import { CallFailure } from "../../../src/transport/call-failure.ts";
import type { ConnectTransport } from "../../../src/transport/connect/over-connect.ts";
import * as Code from "../../../src/wire/code.ts";
import { simulatedConsumers } from "./simulated-consumers.ts";

// A simulated cluster without sockets or its own timers, for tests that control the clock or measure the heap. It
// serves topics like Danube, but keeps no state per producer or message. Each test supplies its own network model.

/** The fields of a SendMessage request. */
export interface SentMessage {
  msgId: { producerId: bigint; topicName: string; topicOffset: bigint };
  producerName: string;
  payload: Uint8Array;
  attributes: Record<string, string>;
  routingKey?: string;
}

/** A request of any of the methods. */
interface Request extends Partial<SentMessage> {
  topic?: string;
  topicName?: string;
  consumerId?: bigint;
  client?: ClientType;
  id?: bigint;
}

/** A pending call or an open stream. */
export interface Call {
  readonly url: string;
  readonly method: string;
  readonly request: Request;
  readonly over: object;
  fail(failure: CallFailure): void;
}

export interface SimulationOptions {
  urls: readonly string[];
  /** Carries a call to its broker. `arrive` runs the handler and returns a function that delivers the response. */
  travel(call: Call, arrive: () => () => void): void;
  /** Carries a stream message to its client. */
  deliver?(url: string, arrive: () => void): void;
  /** Every broker claims to own every topic. */
  hasAllTopics?: boolean;
  /** Transports ignore abort signals, timeouts and close(), as they can with a custom interceptor. */
  deaf?: boolean | undefined;
  /** Disables call timeouts. */
  isPatient?: boolean;
  windowSize?: number;
  payloadBytes?: number;
  accept?(message: SentMessage): void;
}

export interface SimulatedBrokers {
  readonly urls: readonly string[];
  readonly transport: (url: string) => ConnectTransport;
  /** The owner of each topic. `owners` and `down` may be changed at any time. */
  readonly owners: Map<string, string>;
  readonly down: Set<string>;
  readonly underWay: ReadonlySet<Call>;
  /** Number of calls to `method` so far, or to all methods if omitted. */
  calls(method?: string): number;
  /** Number of SendMessage calls that were already aborted when they were made. */
  wasted(): number;
  /** The URLs of the open transports, sorted. */
  open(): string[];
  topicsOf(url: string): string[];
  /** Makes the topic's owner forget its producers. */
  unload(topic: string): void;
  /** Kills a broker, dropping its producers and failing its calls. Its topics stay assigned to it. */
  kill(url: string): void;
}

const refusal = (status: number, message: string) => new CallFailure("status", message, { status });
const schema = { subject: "s", schemaId: 1n, version: 1, schemaType: "string", compatibilityMode: "full" };

/** FNV-1a. */
function hash(text: string): bigint {
  let value = 0x811c9dc5;
  for (let i = 0; i < text.length; i++) {
    value = Math.imul(value ^ text.charCodeAt(i), 0x01000193);
  }
  return BigInt(value >>> 0);
}

export function simulatedBrokers(options: SimulationOptions): SimulatedBrokers {
  const { urls, travel, deliver = (_, arrive) => arrive(), hasAllTopics, deaf, isPatient, accept } = options;
  const consumers = simulatedConsumers(options.windowSize ?? 4, options.payloadBytes ?? 0, deliver);
  const owners = new Map<string, string>();
  const down = new Set<string>();
  const underWay = new Set<Call>();
  const transports = new Set<{ url: string }>();
  const [counts, losses] = [new Map<string, number>(), new Map<string, number>()];
  const add = (map: Map<string, number>, key: string) => void map.set(key, (map.get(key) ?? 0) + 1);
  let wasted = 0;
  const ownerOf = (topic: string, asked: string) => (hasAllTopics ? asked : owners.get(topic));
  /** The lower 32 bits of a producer ID. They change when the broker loses the topic's producers. */
  const markOf = (url: string, topic: string) => hash(`${url} ${topic} ${losses.get(url)} ${losses.get(url + topic)}`);
  const idOf = (url: string, topic: string, name: string) => (hash(name) << 32n) | markOf(url, topic);

  const answers: Record<string, (url: string, request: Request) => object | undefined> = {
    ...consumers.answers,
    TopicLookup(url, { topic = "" }) {
      const owner = ownerOf(topic, url);
      if (owner === undefined) {
        throw refusal(Code.NotFound, `Unable to find the requested topic: ${topic}`);
      }
      const responseType = owner === url ? LookupType.Connect : LookupType.Redirect;
      return { responseType, connectUrl: owner, brokerUrl: owner };
    },
    TopicPartitions: (_, { topic = "" }) => ({
      partitions: owners.has(topic) ? [topic] : [...owners.keys()].filter((name) => name.startsWith(topic)),
    }),
    CreateProducer(url, { topicName = "", producerName = "" }) {
      if (!ownerOf(topicName, url)) {
        owners.set(topicName, url);
      } else if (ownerOf(topicName, url) !== url) {
        throw refusal(Code.Unavailable, "The topic exists but is served by another broker, redo the Lookup request");
      }
      return { producerId: idOf(url, topicName, producerName) };
    },
    SendMessage(url, request) {
      const { msgId, producerName } = request as SentMessage;
      if (msgId.producerId !== idOf(url, msgId.topicName, producerName)) {
        throw refusal(Code.NotFound, `The producer with id ${msgId.producerId} does not exist`);
      }
      if (ownerOf(msgId.topicName, url) !== url) {
        const why = `Topic ${msgId.topicName} is draining or closed; retry lookup/moved`;
        throw refusal(Code.PermissionDenied, `Unable to publish the message: ${why}`);
      }
      accept?.(request as SentMessage);
      return {};
    },
    HealthCheck(url, request) {
      const isOfTopic = (topic: string) => markOf(url, topic) === BigInt.asUintN(32, request.id ?? 0n);
      return request.client === ClientType.Consumer
        ? consumers.answers["HealthCheck"]?.(url, request)
        : { status: hasAllTopics || [...owners.keys()].some(isOfTopic) ? 0 : 1 };
    },
    ExtendVisibility() {
      throw refusal(Code.Unimplemented, "");
    },
    RegisterSchema: () => ({ ...schema, isNewVersion: true }),
    Authenticate: () => ({ token: "t" }),
    // Serves both the registry RPC and the per-topic RPC of brokers without a registry.
    GetSchema: () => ({ ...schema, schema: { name: "s", typeSchema: 1 } }),
    GetLatestSchema: () => schema,
    CheckCompatibility: () => ({ isCompatible: true }),
    GetTopicSchemaConfig: () => ({ schemaSubject: "s", validationPolicy: "warn" }),
  };

  /** Marks the call as in flight until the returned function is called. */
  function begin(call: Call, signal: AbortSignal | undefined, timeoutMs?: number): () => void {
    const aborted = () => call.fail(new CallFailure("aborted", "the call was aborted"));
    const late = () => call.fail(new CallFailure("deadline", "the call timed out"));
    const timer = deaf || isPatient || timeoutMs === undefined ? undefined : setTimeout(late, timeoutMs);
    underWay.add(call);
    if (!deaf) {
      signal?.addEventListener("abort", aborted, { once: true });
    }
    return () => {
      underWay.delete(call);
      clearTimeout(timer);
      signal?.removeEventListener("abort", aborted);
    };
  }

  function lose(which: (call: Call) => boolean, why: string): void {
    for (const call of [...underWay].filter(which)) {
      call.fail(new CallFailure("lost", why));
    }
  }

  function transport(url: string): ConnectTransport {
    type Method = { name: string; output: DescMessage };
    const over = { url };
    transports.add(over);
    const unary = (
      method: Method,
      signal: AbortSignal | undefined,
      ms: number | undefined,
      _: unknown,
      request: Request,
    ) =>
      new Promise((resolve, reject) => {
        const settle = (how: (value: unknown) => void, value: unknown) => {
          end();
          how(value);
        };
        const call: Call = { url, method: method.name, request, over, fail: (failure) => settle(reject, failure) };
        const end = begin(call, signal, ms);
        add(counts, method.name);
        if (signal?.aborted || !transports.has(over)) {
          wasted += signal?.aborted && method.name === "SendMessage" ? 1 : 0;
          return call.fail(new CallFailure(signal?.aborted ? "aborted" : "lost", "the call ended before it was sent"));
        }
        travel(call, () => {
          try {
            if (down.has(url)) {
              throw new CallFailure("unreachable", `cannot connect to ${url}`);
            }
            const message = create(
              method.output,
              answers[method.name]?.(url, request) as MessageInitShape<DescMessage>,
            );
            return () => settle(resolve, { stream: false, message });
          } catch (reason) {
            return () => settle(reject, reason);
          }
        });
      });

    async function* read(request: Request, signal: AbortSignal, stream = consumers.stream(request.consumerId ?? 0n)) {
      const end = begin({ url, method: "ReceiveMessages", request, over, fail: stream.end }, signal);
      if (signal.aborted) {
        stream.end(new CallFailure("aborted", "the stream was aborted"));
      }
      try {
        yield* stream.messages;
      } finally {
        end();
        stream.ended();
      }
    }

    async function stream(
      method: Method,
      signal: AbortSignal,
      _: unknown,
      header: unknown,
      input: AsyncIterable<Request>,
    ) {
      const request = (await input[Symbol.asyncIterator]().next()).value;
      await unary(method, signal, undefined, header, request);
      return { stream: true, message: read(request, signal) };
    }

    function close(): void {
      transports.delete(over);
      lose((call) => !deaf && call.over === over, "the transport was closed");
    }
    return { unary, stream, close } as unknown as ConnectTransport;
  }

  return {
    urls,
    transport,
    owners,
    down,
    underWay,
    calls: (method) => (method ? (counts.get(method) ?? 0) : [...counts.values()].reduce((sum, one) => sum + one, 0)),
    wasted: () => wasted,
    open: () => [...transports].map(({ url }) => url).sort(),
    topicsOf: (url) => [...owners.keys()].filter((topic) => owners.get(topic) === url),
    unload: (topic) => add(losses, owners.get(topic) + topic),
    kill(url) {
      down.add(url);
      add(losses, url);
      lose((call) => call.url === url, "the broker was killed");
    },
  };
}

/**
 * Simulates one broker that owns every topic and has an endless supply of 1 KiB messages. By default, it responds in
 * the next event loop turn, like a real connection.
 */
export function memoryBroker(delay: (method: string) => Promise<void> = nextTurn()): SimulatedBrokers {
  const travel: SimulationOptions["travel"] = ({ method }, arrive) => void delay(method).then(() => arrive()());
  const urls = ["http://memory:1"];
  return simulatedBrokers({ urls, travel, hasAllTopics: true, isPatient: true, windowSize: 10, payloadBytes: 1024 });
}

function nextTurn(): () => Promise<void> {
  let turn: Promise<void> | undefined;
  return () => {
    turn ??= new Promise((resolve) => {
      setImmediate(() => {
        turn = undefined;
        resolve();
      });
    });
    return turn;
  };
}
