import { create, type DescMessage, type MessageInitShape } from "@bufbuild/protobuf";
import type { Transport } from "@connectrpc/connect";
import {
  TopicLookupResponse_LookupType as LookupType,
  type StreamMessage,
  StreamMessageSchema,
} from "../../gen/danube/danube_api_pb.ts";
import { CallFailure } from "../../src/transport/call-failure.ts";
import { attribute } from "../../src/wire/attributes.ts";
import * as Code from "../../src/wire/code.ts";
import { formatGeneratedId, generateId } from "../../src/wire/deduplication-id.ts";

// Brokers that keep no state per producer or message, for tests that measure the heap or the garbage collector. They
// never fail. All other tests use the embedded broker or the simulation.

export interface MemoryBrokers {
  readonly transport: (url: string) => Transport;
  /** Number of calls to `method` so far, or to all methods if omitted. */
  calls(method?: string): number;
}

interface Request {
  topic?: string;
  topicName?: string;
}

const windowSize = 10;
const payloadBytes = 1_024;

/**
 * Creates brokers that serve every topic, and one consumer at a time with an endless supply of messages.
 *
 * @param owners The URL of each topic's broker. By default, every broker owns every topic.
 * @param delay Delays each response. By default, until the next event loop turn, like a real connection.
 * @param messagesPerProducer Number of messages after which another default producer takes over.
 */
export function memoryBrokers(
  owners: ReadonlyMap<string, string> = new Map(),
  delay: () => Promise<void> = nextTurn(),
  messagesPerProducer: number = Number.MAX_SAFE_INTEGER,
): MemoryBrokers {
  const counts = new Map<string, number>();
  let subscribedTopic = "";
  let onAck = () => {};

  function respond(url: string, method: string, { topic = "", topicName = "" }: Request): object {
    counts.set(method, (counts.get(method) ?? 0) + 1);
    switch (method) {
      case "TopicLookup": {
        const owner = owners.get(topic) ?? url;
        const responseType = owner === url ? LookupType.Connect : LookupType.Redirect;
        return { responseType, connectUrl: owner, brokerUrl: owner };
      }
      case "TopicPartitions":
        return { partitions: owners.has(topic) ? [topic] : [] };
      case "CreateProducer":
        return { producerId: 1n };
      case "Subscribe":
        subscribedTopic = topicName;
        return { consumerId: 1n };
      case "Ack":
        onAck();
        return {};
      case "ExtendVisibility":
        throw new CallFailure("status", "", { status: Code.Unimplemented });
      default:
        return {};
    }
  }

  async function* deliver(signal: AbortSignal): AsyncGenerator<StreamMessage> {
    signal.addEventListener("abort", () => onAck());
    for (let offset = counts.get("Ack") ?? 0; !signal.aborted;) {
      if (offset < (counts.get("Ack") ?? 0) + windowSize) {
        yield messageAt(subscribedTopic, offset++, messagesPerProducer);
      } else {
        await new Promise<void>((resolve) => (onAck = resolve));
      }
    }
  }

  function transport(url: string): Transport {
    type Method = { name: string; output: DescMessage };
    async function unary({ name, output }: Method, _signal: unknown, _ms: unknown, _header: unknown, request: Request) {
      await delay();
      return { stream: false, message: create(output, respond(url, name, request) as MessageInitShape<DescMessage>) };
    }
    async function stream(
      _: Method,
      signal: AbortSignal,
      _ms: unknown,
      _header: unknown,
      input: AsyncIterable<object>,
    ) {
      const { value } = await input[Symbol.asyncIterator]().next();
      await delay();
      // The client checks its permissions with an unknown consumer ID.
      if (value.consumerId !== 1n) {
        throw new CallFailure("status", "The consumer does not exist", { status: Code.NotFound });
      }
      return { stream: true, message: deliver(signal) };
    }
    return { unary, stream } as unknown as Transport;
  }

  return {
    transport,
    calls: (method) =>
      method ? (counts.get(method) ?? 0) : [...counts.values()].reduce((sum, count) => sum + count, 0),
  };
}

function messageAt(topicName: string, offset: number, messagesPerProducer: number): StreamMessage {
  const producer = Math.floor(offset / messagesPerProducer) + 1;
  const sequence = (offset % messagesPerProducer) + 1;
  const session = producer.toString(16).padStart(16, "0");
  return create(StreamMessageSchema, {
    requestId: BigInt(sequence),
    msgId: { producerId: BigInt(producer), topicName, brokerAddr: "a", topicOffset: BigInt(offset) },
    payload: new TextEncoder().encode(String(offset).padStart(payloadBytes)),
    publishTime: 1n,
    producerName: `p${producer}`,
    attributes: { [attribute.generatedId]: formatGeneratedId(generateId(session, sequence), 1) },
  });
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
