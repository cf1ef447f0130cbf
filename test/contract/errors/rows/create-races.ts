import { Code } from "@connectrpc/connect";
import type { Attempt, ErrorRow, Provoke } from "../row.ts";
import { creating } from "./create.ts";

// CreateProducer races and internal broker failures.

const racers = 8;

/** Has eight clients create the same new topic concurrently, until a response starts with `message`. */
function racing(message: string, toAttempt: (creates: Promise<unknown>[]) => Promise<Attempt>): Provoke {
  return async (context) => {
    const clients = Array.from({ length: racers }, (_, i) => {
      const { urls } = context;
      const turn = i % urls.length;
      return context.connect([], { brokers: [...urls.slice(turn), ...urls.slice(0, turn)], createTimeoutMs: 20_000 });
    });
    for (let round = 1; ; round++) {
      const topic = context.topic(`race-${round}`);
      const creates = clients.map((danube, i) => danube.createProducer({ topic, name: `racer-${i}` }));
      await Promise.allSettled(creates);
      if (round === 2_000 || context.wire.calls("CreateProducer").some((call) => call.message.startsWith(message))) {
        return { ...(await toAttempt(creates)), calls: round * racers };
      }
    }
  };
}

export const createRaceRows: ErrorRow[] = [
  {
    id: "create-race",
    rpcs: ["CreateProducer"],
    when: "another client created the topic concurrently",
    status: Code.AlreadyExists,
    message: "Topic '…' already exists",
    error: { code: "UNAVAILABLE" },
    recovery: "time",
    setups: ["cluster"],
    provoke: racing("Topic ", async (creates) => ({ result: Promise.all(creates), passes: true })),
    onDemand: "calls are handled sequentially",
  },
  {
    id: "create-race-conflict",
    rpcs: ["CreateProducer"],
    when: "the broker mistakes a concurrently created topic for a partition; the client uses the topic",
    status: Code.AlreadyExists,
    message:
      "Cannot create topic '…': partitioned topics with this base name already exist (found 1 partitions). Delete the partitioned topics first.",
    recovery: "few",
    setups: ["cluster"],
    provoke: racing("Cannot create topic", async (creates) => ({ result: Promise.all(creates), passes: true })),
    onDemand: "calls are handled sequentially",
  },
  {
    id: "create-limit-race",
    rpcs: ["CreateProducer"],
    when: "`max_producers_per_topic` is reached while the producer is being created",
    status: Code.PermissionDenied,
    message: "Not able to create the Producer: Producer limit reached for topic …. Current: …, Limit: …",
    error: { code: "PRODUCER_LIMIT" },
    recovery: "none",
    setups: ["policies"],
    provoke: racing("Not able to create the Producer", async (creates) => {
      const results = await Promise.allSettled(creates);
      const failed = results.flatMap((result) => (result.status === "rejected" ? [result.reason as Error] : []));
      return { result: Promise.reject(failed.find(({ message }) => message.includes("Not able"))), passes: false };
    }),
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
    message: "The broker unable to post the topic to metadata store, due to error: …",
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
