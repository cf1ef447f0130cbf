import { create, type MessageInitShape } from "@bufbuild/protobuf";
import { Code } from "@connectrpc/connect";
import {
  HealthCheckRequest_ClientType as ClientType,
  HealthCheckResponse_ClientStatus as Status,
  type StreamMessage,
  StreamMessageSchema,
} from "../../../gen/danube/danube_api_pb.ts";
import { CallFailure } from "../../../src/transport/call-failure.ts";

/** A stream to a consumer. */
interface SimulatedStream {
  readonly messages: AsyncIterable<StreamMessage>;
  /** Ends the stream, with `failure` if one is given. */
  end(failure?: CallFailure): void;
}

interface Consumer {
  readonly name: string;
  readonly at: string;
  readonly topic: string;
  stream?: (SimulatedStream & { send(): void }) | undefined;
}

/** Requests of all methods. */
interface Request {
  topicName?: string;
  consumerName?: string;
  consumerId?: bigint;
  client?: ClientType;
  id?: bigint;
  msgId?: { topicName: string; topicOffset: bigint };
}

export interface SimulatedConsumers {
  /** RPC handlers, keyed by method name. */
  readonly answers: Record<string, (at: string, request: Request) => Record<string, unknown>>;
  /** Returns the stream that ReceiveMessages opened. Call `ended` when its client disconnects. */
  stream(consumerId: bigint): SimulatedStream & { ended(): void };
}

/**
 * Simulates the consumer service in memory. Every topic has an endless supply of messages, with `windowSize` of them
 * unacknowledged at a time. Each new stream redelivers those. `pass` carries a delivery, and may delay or drop it.
 */
export function simulatedConsumers(
  windowSize: number,
  payloadBytes: number,
  pass: (at: string, work: () => void) => void,
): SimulatedConsumers {
  const consumers = new Map<bigint, Consumer>();
  const windows = new Map<string, { open: Set<number>; next: number }>();
  const windowOf = (topic: string) => {
    const window = windows.get(topic) ?? { open: new Set(), next: 0 };
    windows.set(topic, window);
    while (window.open.size < windowSize) {
      window.open.add(window.next++);
    }
    return window.open;
  };

  function openStream(at: string, topic: string): NonNullable<Consumer["stream"]> {
    const queue: StreamMessage[] = [];
    let sent = -1;
    let over: { failure: CallFailure | undefined } | undefined;
    let wake = () => {};
    async function* read(): AsyncGenerator<StreamMessage> {
      while (!over) {
        const next = queue.shift();
        if (next) {
          yield next;
        } else {
          await new Promise<void>((resolve) => (wake = resolve));
        }
      }
      if (over.failure) {
        throw over.failure;
      }
    }
    return {
      messages: read(),
      end(failure) {
        over ??= { failure };
        wake();
      },
      send() {
        for (const offset of windowOf(topic)) {
          if (offset > sent) {
            sent = offset;
            pass(at, () => {
              queue.push(messageOf(topic, offset, payloadBytes));
              wake();
            });
          }
        }
      },
    };
  }

  return {
    answers: {
      Subscribe(at, { topicName: topic = "", consumerName: name = "" }) {
        if (topic === "") {
          // The client sends this request to probe for key-shared support.
          throw new CallFailure("status", "failed to decode Protobuf message", { status: Code.Internal });
        }
        const known = [...consumers].find(([, one]) => one.at === at && one.topic === topic && one.name === name);
        known?.[1].stream?.end();
        const consumerId = known?.[0] ?? BigInt(consumers.size + 1);
        consumers.set(consumerId, { at, topic, name });
        return { consumerId };
      },
      ReceiveMessages(at, { consumerId = 0n }) {
        const consumer = consumers.get(consumerId);
        if (consumer?.at !== at) {
          throw new CallFailure("status", `The consumer ${consumerId} does not exist`, { status: Code.NotFound });
        }
        consumer.stream?.end();
        consumer.stream = openStream(at, consumer.topic);
        consumer.stream.send();
        return {};
      },
      Ack(at, { msgId }) {
        const { topicName = "", topicOffset = 0n } = msgId ?? {};
        windowOf(topicName).delete(Number(topicOffset));
        for (const { at: where, topic, stream } of consumers.values()) {
          if (where === at && topic === topicName) {
            stream?.send();
          }
        }
        return {};
      },
      HealthCheck: (_, { client, id = 0n }) => ({
        status: client === ClientType.Consumer && !consumers.get(id)?.stream ? Status.CLOSE : Status.OK,
      }),
    },
    stream(consumerId) {
      const consumer = consumers.get(consumerId) as Consumer;
      const stream = consumer.stream as SimulatedStream;
      return {
        ...stream,
        ended() {
          if (consumer.stream === stream) {
            consumer.stream = undefined;
          }
        },
      };
    },
  };
}

function messageOf(topicName: string, offset: number, bytes: number): StreamMessage {
  const message: MessageInitShape<typeof StreamMessageSchema> = {
    requestId: BigInt(offset),
    msgId: { producerId: 1n, topicName, brokerAddr: "a", topicOffset: BigInt(offset) },
    payload: new TextEncoder().encode(String(offset).padStart(bytes)),
    publishTime: 1n,
    producerName: "p",
  };
  return create(StreamMessageSchema, message);
}
