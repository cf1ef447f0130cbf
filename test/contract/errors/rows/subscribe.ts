import { Code } from "@connectrpc/connect";
import type { SubscribeOptions } from "@danube-messaging/client";
import {
  type ConsumerRequest,
  ConsumerRequest_InitialPosition as InitialPosition,
  TopicLookupResponse_LookupType as LookupType,
  type ConsumerRequest_SubscriptionType as SubscriptionType,
  type TopicLookupResponse,
} from "../../../../gen/danube/danube_api_pb.ts";
import { prepareCall } from "../calls.ts";
import type { ErrorRow, Provoke } from "../row.ts";
import { changed, once, tamperResponse } from "../wire.ts";
import { badName } from "./lookup.ts";

// Subscribe. `subscribe` creates topics via CreateProducer, and its errors have no outcome.

const limited = { error: { code: "CONSUMER_LIMIT" }, recovery: "none" } as const;

/** Subscribes with a request that the client would not normally send. */
const subscribing = (change: (request: ConsumerRequest) => void): Provoke => {
  return (context, rpc) => prepareCall(context, rpc, [changed<ConsumerRequest>(rpc, change)]);
};

/** Subscribes once per [subscription, consumer] pair. The last subscription is the call under test. */
const subscribeAlongside = (
  type: SubscribeOptions["type"],
  ...names: [subscription: string, name: string][]
): Provoke => {
  return async (context) => {
    const topic = context.topic();
    await context.other().createProducer({ topic });
    const options = names.map(([subscription, name]) => ({ topic, subscription, name, type }));
    const last = options.pop() as SubscribeOptions;
    for (const subscribeOptions of options) {
      await context.other().subscribe(subscribeOptions);
    }
    // A refusal of an exclusive consumer is retried for a second, in case its predecessor is closing.
    return { result: context.connect().subscribe(last), passes: false, calls: type === "exclusive" ? 3 : 1 };
  };
};

export const subscribeRows: ErrorRow[] = [
  {
    id: "subscribe-name",
    rpcs: ["Subscribe"],
    when: "the topic name is invalid (`subscribe` normally throws a TypeError first)",
    status: Code.InvalidArgument,
    message: badName,
    error: { code: "INVALID_TOPIC" },
    recovery: "none",
    provoke: subscribing((request) => (request.topicName = "/default/no name")),
  },
  {
    id: "subscribe-elsewhere",
    rpcs: ["Subscribe"],
    when: "another broker serves the topic, or the owner cannot load the topic",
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
      return { result: danube.subscribe({ topic, subscription: "judged" }), passes: true };
    },
  },
  {
    id: "subscribe-unknown",
    rpcs: ["Subscribe"],
    when: "the topic was deleted after the lookup",
    status: Code.NotFound,
    message: "Unable to find the topic: …",
    error: { code: "TOPIC_NOT_FOUND" },
    recovery: "time",
    provoke: subscribing((request) => (request.topicName += "-deleted")),
  },
  {
    id: "subscribe-exclusive",
    rpcs: ["Subscribe"],
    when: "an exclusive subscription already has another consumer, which is connected or has not expired yet",
    status: Code.PermissionDenied,
    message:
      "Not able to subscribe to the topic … due to Not allowed to add the Consumer: second, the Exclusive subscription can't be shared with other consumers",
    error: { code: "EXCLUSIVE_CONSUMER" },
    recovery: "none",
    provoke: subscribeAlongside("exclusive", ["one", "first"], ["one", "second"]),
  },
  {
    id: "subscribe-limit",
    rpcs: ["Subscribe"],
    when: "the namespace's `max_subscriptions_per_topic` is reached, which also blocks new consumers of existing subscriptions",
    status: Code.PermissionDenied,
    message: "Not allowed to create the subscription for the topic: …",
    ...limited,
    setups: ["policies"],
    provoke: subscribeAlongside("shared", ["one", "first"], ["two", "second"], ["three", "third"], ["one", "fourth"]),
  },
  {
    id: "subscribe-limit-race",
    rpcs: ["Subscribe"],
    when: "`max_subscriptions_per_topic` is reached while the consumer is being created",
    status: Code.PermissionDenied,
    message: "Not able to subscribe to the topic … due to Subscription limit reached for topic …. Current: …, Limit: …",
    ...limited,
    embeddedOnlyReason: "it depends on the order of concurrent calls",
    onDemand: "calls are handled sequentially",
  },
  {
    id: "subscribe-consumers",
    rpcs: ["Subscribe"],
    when: "the namespace's `max_consumers_per_topic` is reached; disconnected consumers count toward the limit",
    status: Code.ResourceExhausted,
    message: "Consumer limit per topic reached for …. Current: 3, Limit: 3",
    ...limited,
    setups: ["policies"],
    provoke: subscribeAlongside("shared", ["one", "first"], ["one", "second"], ["two", "third"], ["two", "fourth"]),
  },
  {
    id: "subscribe-consumers-race",
    rpcs: ["Subscribe"],
    when: "`max_consumers_per_topic` is reached while the consumer is being created",
    status: Code.PermissionDenied,
    message: "Not able to subscribe to the topic … due to Consumer limit per topic reached for …. Current: …, Limit: …",
    ...limited,
    embeddedOnlyReason: "it depends on the order of concurrent calls",
    onDemand: "calls are handled sequentially",
  },
  {
    id: "subscribe-sharers",
    rpcs: ["Subscribe"],
    when: "the namespace's `max_consumers_per_subscription` is reached; disconnected consumers count toward the limit",
    status: Code.PermissionDenied,
    message:
      "Not able to subscribe to the topic … due to Consumer limit per subscription reached on topic … subscription one. Current: 2, Limit: 2",
    ...limited,
    setups: ["policies"],
    provoke: subscribeAlongside("shared", ["one", "first"], ["one", "second"], ["one", "third"]),
  },
  {
    id: "subscribe-type",
    rpcs: ["Subscribe"],
    when: "the type of a new subscription is unknown, as only in the query for the dispatch",
    status: Code.PermissionDenied,
    message: "Not able to subscribe to the topic … due to Should not get here",
    error: { code: "UNAVAILABLE" },
    recovery: "time",
    provoke: subscribing((request) => (request.subscriptionType = 7 as SubscriptionType)),
  },
  {
    id: "subscribe-position",
    rpcs: ["Subscribe"],
    when: "the initial position is unknown (version mismatch)",
    status: Code.InvalidArgument,
    message: "unknown initial_position 7: use Latest or Earliest",
    error: { code: "PROTOCOL" },
    recovery: "none",
    provoke: subscribing((request) => (request.initialPosition = 7 as InitialPosition)),
  },
  {
    id: "subscribe-no-history",
    rpcs: ["Subscribe"],
    when: "a subscription of a non-reliable topic is to start at the earliest message",
    status: Code.FailedPrecondition,
    message: "topic … is non-reliable and keeps no history: initial position Earliest needs a reliable topic",
    error: { code: "DISPATCH_MISMATCH" },
    recovery: "none",
    provoke: subscribing((request) => (request.initialPosition = InitialPosition.Earliest)),
  },
  {
    id: "subscribe-unloaded",
    rpcs: ["Subscribe"],
    when: "the topic is unloaded while the consumer is being created",
    status: Code.PermissionDenied,
    message: "Not able to subscribe to the topic … due to Topic … not found in registry",
    error: { code: "UNAVAILABLE" },
    recovery: "time",
    embeddedOnlyReason: "the two steps are microseconds apart",
    onDemand: "the operation is atomic",
  },
  {
    id: "subscribe-closed",
    rpcs: ["Subscribe"],
    when: "the subscription closes during a topic unload while the consumer is being created",
    status: Code.PermissionDenied,
    message: "Not able to subscribe to the topic … due to Failed to send add consumer command",
    error: { code: "UNAVAILABLE" },
    recovery: "time",
    embeddedOnlyReason: "the two steps are microseconds apart",
    onDemand: "the operation is atomic",
  },
  {
    id: "subscribe-unwritten",
    rpcs: ["Subscribe"],
    when: "a new subscription cannot be written to the metadata store because the cluster has no leader",
    status: Code.PermissionDenied,
    message: "Not able to subscribe to the topic … due to Unknown error occurred: …",
    error: { code: "UNAVAILABLE" },
    recovery: "time",
    setups: ["no-quorum"],
    provoke: async (context) => ({
      result: context.connect().subscribe({ topic: context.persistent.topic, subscription: context.subject() }),
      passes: false,
    }),
    onDemand: "metadata writes cannot fail",
  },
];
