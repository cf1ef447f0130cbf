import { Code, ConnectError, type ConnectRouter } from "@connectrpc/connect";
import { SubscriptionPoisonPolicy as Poison, TopicAdmin } from "../../../gen/danube_admin/danube_admin_pb.ts";
import { defaultWindow, maxWindow } from "../../wire/window.ts";
import { resolvePolicy } from "../consumers/failure-policy.ts";
import { listSubscriptionNames, setFailurePolicy, setWindow } from "../state/subscriptions.ts";
import { publishDeadLetter } from "../topics/dead-letters.ts";
import type { AdminServiceOptions } from "./cluster.ts";
import { checkOwner } from "./routing.ts";

export function registerSubscriptions(router: ConnectRouter, options: AdminServiceOptions): void {
  const { broker, clusterContext, intercept } = options;
  const { metadata, dispatch } = clusterContext;
  // The default of real brokers is fixed, so a client would take any other for 10 unless it is reported.
  const configuredWindow = dispatch.maxUnacked === defaultWindow ? undefined : dispatch.maxUnacked;
  const listNames = (topic: string) => listSubscriptionNames(metadata.topics.get(topic));

  /** Builds the ExplainConsumerStall response, with only the suggestion that clients inspect. */
  function explainStall(name: string, subscription: string) {
    checkOwner(options, name);
    if (!listNames(name).includes(subscription)) {
      return { status: "subscription_not_found", diagnosis: "The topic has no subscription with this name." };
    }
    broker.openLog(name);
    const topic = broker.loadedTopics.get(name);
    const loaded = topic?.subscriptions.get(subscription);
    const consumers = loaded?.consumers ?? [];
    const consumerCount = consumers.filter((consumer) => consumer.isActive()).length;
    // The backlog includes the acknowledged messages after the oldest unacknowledged one.
    const backlog = topic ? Math.max(0, topic.log.length - Number(topic.cursorOf(subscription) ?? 0)) : 0;
    if (backlog === 0) {
      return { status: "caught_up", consumerCount: BigInt(consumerCount), diagnosis: "All messages are acknowledged." };
    }
    const inFlight = consumerCount === 0 ? 0 : loaded?.inFlightCount();
    return {
      status: consumerCount === 0 ? "no_active_consumers" : "backlogged_or_stalled",
      consumerCount: BigInt(consumerCount),
      backlog: BigInt(backlog),
      inFlightCount: BigInt(inFlight ?? 0),
      suggestions: inFlight === undefined ? ["The dispatcher did not report its window."] : [],
      diagnosis: `Backlog: ${backlog}. Connected consumers: ${consumerCount}.`,
    };
  }

  const { method } = TopicAdmin;
  router.rpc(method.listSubscriptions, ({ name }, context) =>
    intercept("ListSubscriptions", context, () => ({ subscriptions: listNames(name) })),
  );
  router.rpc(method.unsubscribe, ({ topic: name, subscription }, context) =>
    intercept("Unsubscribe", context, () => {
      const topic = broker.loadedTopics.get(name);
      const existing = topic?.subscriptions.get(subscription);
      if (!topic || !existing || existing.consumers.some((consumer) => consumer.isActive())) {
        // Real brokers return this error regardless of the cause.
        const reason = `Unable to unsubscribe as the subscription ${subscription} has active consumers`;
        const message = `Unable to unsubscribe the subscription ${subscription} due to error: ${reason}`;
        throw new ConnectError(message, Code.NotFound);
      }
      topic.unsubscribe(subscription);
      return { success: true };
    }),
  );
  router.rpc(method.setSubscriptionFailurePolicy, ({ topic: name, subscription, failurePolicy }, context) =>
    intercept("SetSubscriptionFailurePolicy", context, () => {
      if (!failurePolicy) {
        throw new ConnectError("failure_policy must be provided", Code.InvalidArgument);
      }
      const record = metadata.topics.get(name);
      if (!record?.reliable) {
        const message = "subscription failure policy can only be configured for reliable topics";
        throw new ConnectError(message, Code.FailedPrecondition);
      }
      if (failurePolicy.poisonPolicy === Poison.DeadLetter && !failurePolicy.deadLetterTopic?.trim()) {
        const message = "dead_letter_topic must be configured when poison_policy is DeadLetter";
        throw new ConnectError(message, Code.InvalidArgument);
      }
      const publish = publishDeadLetter.bind(undefined, clusterContext, subscription);
      setFailurePolicy(record, subscription, resolvePolicy(failurePolicy, dispatch.redelivery, publish));
      return { success: true };
    }),
  );
  router.rpc(method.getSubscriptionFailurePolicy, ({ topic: name, subscription }, context) =>
    intercept("GetSubscriptionFailurePolicy", context, () => {
      const record = metadata.topics.get(name);
      const resolved = record?.policies.get(subscription);
      const subscriptionType = record?.subscriptionTypes.get(subscription) ?? 0;
      return { ...(resolved && { failurePolicy: resolved.policy }), subscriptionType };
    }),
  );
  router.rpc(method.setSubscriptionDispatchConfig, ({ topic, subscription, dispatchConfig }, context) =>
    intercept("SetSubscriptionDispatchConfig", context, () => {
      if (!dispatchConfig) {
        throw new ConnectError("dispatch_config is required", Code.InvalidArgument);
      }
      const { maxUnackedMessages } = dispatchConfig;
      if (maxUnackedMessages < 1 || maxUnackedMessages > maxWindow) {
        throw new ConnectError(`max_unacked_messages must be between 1 and ${maxWindow}`, Code.InvalidArgument);
      }
      // Real brokers do not check that the topic exists.
      const record = metadata.topics.get(topic);
      if (record) {
        setWindow(record, subscription, maxUnackedMessages);
      }
      return { success: true };
    }),
  );
  router.rpc(method.getSubscriptionDispatchConfig, ({ topic, subscription }, context) =>
    intercept("GetSubscriptionDispatchConfig", context, () => {
      const maxUnackedMessages = metadata.topics.get(topic)?.windows.get(subscription) ?? configuredWindow;
      return maxUnackedMessages === undefined ? {} : { dispatchConfig: { maxUnackedMessages } };
    }),
  );
  router.rpc(method.explainConsumerStall, ({ topic, subscription }, context) =>
    intercept("ExplainConsumerStall", context, () => ({ topic, subscription, ...explainStall(topic, subscription) })),
  );
}
