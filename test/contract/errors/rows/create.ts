import { Code } from "@connectrpc/connect";
import { text } from "@danube-messaging/client";
import {
  type DispatchStrategy,
  TopicLookupResponse_LookupType as LookupType,
  type ProducerRequest,
  type TopicLookupResponse,
  type TopicPartitionsResponse,
} from "../../../../gen/danube/danube_api_pb.ts";
import { prepareCall } from "../calls.ts";
import type { Attempt, ErrorRow } from "../row.ts";
import { changed, once, tamperResponse } from "../wire.ts";
import { badName } from "./lookup.ts";

// CreateProducer. Errors from `createProducer` have no outcome.

/** Sends a message to verify that the producer was created on the topic's owner. */
export function creating(result: Promise<{ send(payload: string): Promise<unknown> }>): Attempt {
  return { result: result.then(({ send }) => send("x")), passes: true };
}

/** The start of every error that occurs while a new topic's metadata is written. */
export const notPosted = "The broker unable to post the topic to metadata store, due to error: ";

export const createRows: ErrorRow[] = [
  {
    id: "create-name",
    rpcs: ["CreateProducer"],
    when: "the topic name is invalid (`createProducer` normally throws a TypeError first)",
    status: Code.InvalidArgument,
    message: badName,
    error: { code: "INVALID_TOPIC" },
    recovery: "none",
    provoke: (context, rpc) =>
      prepareCall(context, rpc, [changed<ProducerRequest>(rpc, (request) => (request.topicName = "/default/no name"))]),
  },
  {
    id: "create-dispatch-unknown",
    rpcs: ["CreateProducer"],
    when: "the dispatch strategy of a new topic is unknown",
    status: Code.InvalidArgument,
    message: "Dispatch strategy is missing",
    error: { code: "PROTOCOL" },
    recovery: "none",
    async provoke(context, rpc) {
      const tamper = changed<ProducerRequest>(rpc, (request) => (request.dispatchStrategy = 7 as DispatchStrategy));
      return { result: context.connect([tamper]).createProducer({ topic: context.topic() }), passes: false };
    },
  },
  {
    id: "create-elsewhere",
    rpcs: ["CreateProducer"],
    when: "another broker serves the topic, or the owner has not loaded it yet",
    status: Code.Unavailable,
    message: "The topic exists but is served by another broker, redo the Lookup request",
    error: { code: "UNAVAILABLE" },
    recovery: "time",
    isTemporary: true,
    setups: ["cluster"],
    async provoke(context) {
      const topic = context.topic();
      const other = context.other();
      await other.createProducer({ topic });
      const owner = other.status().owners[0]?.url;
      // Make the first queried broker claim ownership.
      const tamper = tamperResponse<TopicLookupResponse>(
        "TopicLookup",
        (response) => (response.responseType = LookupType.Connect),
      );
      const seed = context.urls.find((url) => url !== owner) as string;
      const danube = context.connect([once(tamper)], { brokers: [seed, ...context.urls] });
      return creating(danube.createProducer({ topic }));
    },
  },
  {
    id: "create-pending",
    rpcs: ["CreateProducer"],
    when: "a newly created topic is still being assigned to a broker",
    status: Code.Unavailable,
    message: "The topic metadata was created, need to redo the lookup to find the correct broker",
    error: { code: "UNAVAILABLE" },
    recovery: "time",
    isTemporary: true,
    setups: ["cluster"],
    provoke: async (context) => creating(context.connect().createProducer({ topic: context.topic() })),
  },
  {
    id: "create-namespace",
    rpcs: ["CreateProducer"],
    when: "the namespace does not exist",
    status: Code.Unavailable,
    message: "Unable to find the namespace …, the topic can be created only for an exisiting namespace",
    error: { code: "NAMESPACE_NOT_FOUND" },
    recovery: "none",
    provoke: async (context) => ({
      result: context.connect().createProducer({ topic: `/${context.subject("ns")}/topic` }),
      passes: false,
    }),
  },
  {
    id: "create-none",
    rpcs: ["CreateProducer"],
    when: "the topic does not exist, and `auto_create_topics` is false",
    status: Code.NotFound,
    message: "Unable to find the topic: …",
    error: { code: "TOPIC_NOT_FOUND" },
    recovery: "none",
    setups: ["no-auto-create"],
    provoke: async (context) => ({
      result: context.connect().createProducer({ topic: context.topic() }),
      passes: false,
    }),
  },
  {
    id: "create-beside-partitions",
    rpcs: ["CreateProducer"],
    when: "a non-partitioned topic is requested, but the topic is partitioned; the client uses the existing partitions",
    status: Code.AlreadyExists,
    message:
      "Cannot create topic '…': partitioned topics with this base name already exist (found 2 partitions). Delete the partitioned topics first.",
    recovery: "few",
    async provoke(context) {
      const topic = context.topic();
      await context.other().createProducer({ topic, partitions: 2 });
      // Hide the partitions until the client tries to create the topic. The number of queries before that can vary.
      let isHidden = true;
      const reveal = changed("CreateProducer", () => (isHidden = false));
      const noPartitions = tamperResponse<TopicPartitionsResponse>("TopicPartitions", (response) => {
        response.partitions = isHidden ? [] : response.partitions;
      });
      return creating(context.connect([noPartitions, reveal]).createProducer({ topic }));
    },
  },
  {
    id: "create-beside-plain",
    rpcs: ["CreateProducer"],
    when: "a partition is requested, but the topic is not partitioned (`createProducer` normally detects this first)",
    status: Code.AlreadyExists,
    message:
      "Cannot create partitioned topic '…': a non-partitioned topic '…' already exists. Delete the non-partitioned topic first.",
    error: { code: "TOPIC_CONFLICT" },
    recovery: "none",
    async provoke(context) {
      const topic = context.topic();
      await context.other().createProducer({ topic });
      const noPartitions = tamperResponse<TopicPartitionsResponse>(
        "TopicPartitions",
        (response) => (response.partitions = []),
      );
      // A conflict is retried a few times, because the next listing normally shows the other client's topic.
      return {
        result: context.connect([noPartitions]).createProducer({ topic, partitions: 1 }),
        passes: false,
        calls: 2,
      };
    },
  },
  {
    id: "create-dispatch",
    rpcs: ["CreateProducer"],
    when: "a reliable topic is requested, but the topic is non-reliable",
    status: Code.FailedPrecondition,
    message:
      "Producer requested reliable dispatch, but topic '…' is non-reliable. Recreate the topic with a reliable intent (e.g. --intent event_stream) or drop the reliable flag.",
    error: { code: "DISPATCH_MISMATCH" },
    recovery: "none",
    async provoke(context) {
      const topic = context.topic();
      await context.other().createProducer({ topic, dispatch: "non-reliable" });
      return { result: context.connect().createProducer({ topic, dispatch: "reliable" }), passes: false };
    },
  },
  {
    id: "create-subject",
    rpcs: ["CreateProducer"],
    when: "the topic uses a different schema subject",
    status: Code.FailedPrecondition,
    message: "topic '…' uses schema subject '…', not '…'",
    error: { code: "SCHEMA_MISMATCH" },
    recovery: "none",
    async provoke(context) {
      const topic = context.topic();
      await context.other().createProducer({ topic, schema: text(context.subject("first")) });
      const schema = text(context.subject("second"));
      return { result: context.connect().createProducer({ topic, schema }), passes: false };
    },
  },
  {
    id: "create-subject-of-partitions",
    rpcs: ["CreateProducer"],
    when: "the other partitions of a new partition use a different schema subject",
    status: Code.Internal,
    message: `${notPosted}topic '…' is already bound to schema subject '…'`,
    error: { code: "SCHEMA_MISMATCH" },
    recovery: "none",
    async provoke(context) {
      const topic = context.topic();
      await context.other().createProducer({ topic, partitions: 1, schema: text(context.subject("first")) });
      const tamper = changed<ProducerRequest>("CreateProducer", (request) => (request.topicName = `${topic}-part-1`));
      const options = { topic: context.topic("new"), schema: text(context.subject("second")) };
      return { result: context.connect([tamper]).createProducer(options), passes: false };
    },
  },
  {
    id: "create-subject-missing",
    rpcs: ["CreateProducer"],
    when: "the subject of a new topic is not registered, or has not reached this broker yet",
    status: Code.Internal,
    message: `${notPosted}schema subject '…' is not registered; register it first with \`danube schema register\``,
    error: { code: "SCHEMA_NOT_FOUND" },
    recovery: "few",
    async provoke(context) {
      const unknown = context.subject("unknown");
      const tamper = changed<ProducerRequest>("CreateProducer", ({ schemaRef }) => {
        Object.assign(schemaRef ?? {}, { subject: unknown });
      });
      const options = { topic: context.topic(), schema: text(context.subject()) };
      // The failed call has created the topic, so the wait for its owner counts as a second operation.
      return { ...creating(context.connect([once(tamper)]).createProducer(options)), calls: 2 };
    },
  },
  {
    id: "create-limit",
    rpcs: ["CreateProducer"],
    when: "the namespace's `max_producers_per_topic` is reached; closed producers count toward the limit",
    status: Code.ResourceExhausted,
    message: "Producer limit reached for topic …. Current: 1, Limit: 1",
    error: { code: "PRODUCER_LIMIT" },
    recovery: "none",
    setups: ["policies"],
    async provoke(context) {
      const topic = context.topic();
      await context.other().createProducer({ topic, name: "first" });
      return { result: context.connect().createProducer({ topic, name: "second" }), passes: false };
    },
  },
  {
    id: "create-exclusive",
    rpcs: ["CreateProducer"],
    when: "another producer has exclusive access",
    status: Code.PermissionDenied,
    message: "Not able to create the Producer: the topic … has an exclusive producer",
    error: { code: "EXCLUSIVE_PRODUCER" },
    recovery: "none",
    embeddedOnlyReason: "Danube does not enforce it; the message is the embedded broker's",
    onDemand: "returned natively only with `enforceExclusive`",
  },
];
