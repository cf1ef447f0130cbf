import { create } from "@bufbuild/protobuf";
import {
  DispatchStrategy,
  type MessageResponse,
  ProducerService,
  type StreamMessage,
  StreamMessageSchema,
} from "../gen/danube/danube_api_pb.ts";
import { type ConnectOptions, connect } from "../src/entries/main.ts";
import { createSequenceState } from "../src/producer/handle.ts";
import { createNodeConnectTransport } from "../src/transport/node/transport.ts";
import { attribute } from "../src/wire/attributes.ts";
import { formatGeneratedId, generateId } from "../src/wire/deduplication-id.ts";
import { payload as defaultPayload, uniqueTopic } from "./workloads.ts";

/** A message for the baselines, which call SendMessage without this client. */
export interface PlainMessage {
  ownerUrl: string;
  message: StreamMessage;
  response: MessageResponse;
}

/** Creates a topic and a producer, and builds a message that the server is known to accept. */
export async function prepareMessage(
  options: ConnectOptions,
  payload: Uint8Array = defaultPayload,
): Promise<PlainMessage> {
  const topic = uniqueTopic();
  const danube = connect(options);
  const { name } = await danube.createProducer({ topic, dispatch: "reliable" });
  const owner = danube.status().owners.find((entry) => entry.topic === topic);
  if (!owner) {
    throw new Error(`no owner found for ${topic}`);
  }
  const { createProducer, sendMessage } = ProducerService.method;
  const transport = createNodeConnectTransport(owner.url, {});
  try {
    // Brokers return the same ID for the same producer name.
    const request = { producerName: name, topicName: topic, dispatchStrategy: DispatchStrategy.Reliable };
    const { message: created } = await transport.unary(createProducer, undefined, 10_000, undefined, request);
    // The same fields that a default producer sends. The sequence number has the typical length of a run's.
    const [sequence, publishTime] = [100_000, Date.now()];
    const id = generateId(createSequenceState().session, sequence);
    const message = create(StreamMessageSchema, {
      requestId: BigInt(sequence),
      msgId: { producerId: created.producerId, topicName: topic, brokerAddr: owner.brokerUrl },
      payload,
      publishTime: BigInt(publishTime),
      producerName: name,
      attributes: { [attribute.generatedId]: formatGeneratedId(id, publishTime) },
    });
    const { message: response } = await transport.unary(sendMessage, undefined, 10_000, undefined, message);
    return { ownerUrl: owner.url, message, response };
  } finally {
    transport.close();
    await danube.close();
  }
}
