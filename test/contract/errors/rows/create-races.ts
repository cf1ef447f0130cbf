import { Code } from "@connectrpc/connect";
import type { ErrorRow } from "../row.ts";
import { creating, notPosted } from "./create.ts";

// CreateProducer races and internal broker failures.

const oneThread = "the setups' brokers have one thread, so nothing runs between the two steps";

export const createRaceRows: ErrorRow[] = [
  {
    id: "create-race",
    rpcs: ["CreateProducer"],
    when: "another client created the topic concurrently",
    status: Code.AlreadyExists,
    message: "Topic '…' already exists",
    error: { code: "UNAVAILABLE" },
    recovery: "time",
    embeddedOnlyReason: oneThread,
    onDemand: "calls are handled sequentially",
  },
  {
    id: "create-deleting",
    rpcs: ["CreateProducer", "Subscribe"],
    when: "the topic's owner is still deleting its data",
    status: Code.Unavailable,
    message: "topic … is being deleted, retry in a moment",
    error: { code: "UNAVAILABLE" },
    recovery: "time",
    embeddedOnlyReason: "a deletion takes milliseconds",
    onDemand: "the operation is atomic",
  },
  {
    id: "create-deleting-late",
    rpcs: ["CreateProducer"],
    when: "the deletion of the topic begins during the call",
    status: Code.Unavailable,
    message: "topic … is still being deleted, retry in a moment",
    error: { code: "UNAVAILABLE" },
    recovery: "time",
    embeddedOnlyReason: "the two steps are microseconds apart",
    onDemand: "the operation is atomic",
  },
  {
    id: "create-limit-race",
    rpcs: ["CreateProducer"],
    when: "`max_producers_per_topic` is reached while the producer is being created",
    status: Code.PermissionDenied,
    message: "Not able to create the Producer: Producer limit reached for topic …. Current: …, Limit: …",
    error: { code: "PRODUCER_LIMIT" },
    recovery: "none",
    embeddedOnlyReason: oneThread,
    onDemand: "calls are handled sequentially",
  },
  {
    id: "create-unloaded",
    rpcs: ["CreateProducer"],
    when: "the topic is unloaded while the producer is being created",
    status: Code.PermissionDenied,
    message: "Not able to create the Producer: Unable to find the topic: …",
    error: { code: "UNAVAILABLE" },
    recovery: "time",
    embeddedOnlyReason: "the two steps are microseconds apart",
    onDemand: "the operation is atomic",
  },
  {
    id: "create-id-taken",
    rpcs: ["CreateProducer"],
    when: "the random producer ID is already in use",
    status: Code.PermissionDenied,
    message: "Not able to create the Producer:  the producer already exist",
    error: { code: "UNAVAILABLE" },
    recovery: "few",
    embeddedOnlyReason: "there are 2^64 IDs",
    onDemand: "there are 2^64 IDs",
  },
  {
    id: "create-unwritten",
    rpcs: ["CreateProducer"],
    when: "the broker cannot persist a new producer, but returns that producer on the next call",
    status: Code.PermissionDenied,
    message: "Not able to create the Producer: …",
    error: { code: "UNAVAILABLE" },
    recovery: "few",
    setups: ["no-quorum"],
    provoke: async (context) =>
      creating(context.connect().createProducer({ topic: context.persistent.topic, name: context.subject() })),
    onDemand: "metadata writes cannot fail",
  },
  {
    id: "create-topic-unwritten",
    rpcs: ["CreateProducer"],
    when: "a new topic cannot be written to the metadata store because the cluster has no leader",
    status: Code.Internal,
    message: `${notPosted}…`,
    error: { code: "UNAVAILABLE" },
    recovery: "time",
    setups: ["no-quorum"],
    provoke: async (context) => ({
      result: context.connect().createProducer({ topic: context.topic() }),
      passes: false,
    }),
    onDemand: "metadata writes cannot fail",
  },
  {
    id: "create-unloadable",
    rpcs: ["CreateProducer"],
    when: "a new topic cannot be loaded and is left without an owner",
    status: Code.Internal,
    message: "failed to load topic locally: …",
    error: { code: "UNAVAILABLE" },
    recovery: "time",
    setups: ["no-wal"],
    async provoke(context) {
      const creates = context.connect().createProducer({ topic: context.topic(), dispatch: "reliable" });
      return { result: creates, passes: false };
    },
    onDemand: "loading a topic cannot fail",
  },
];
