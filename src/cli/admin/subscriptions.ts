import process from "node:process";
import type { Admin, FailurePolicy } from "../../admin/admin.ts";
import { isUnavailableFeature } from "../../cluster/ask-owner.ts";
import { beginSubscription } from "../../consumer/begin-subscription.ts";
import { adviceOf } from "../../consumer/diagnostics/explain.ts";
import { keepsNothing, unlessHeld } from "../../consumer/subscription-setup.ts";
import { DanubeError, isDanubeError } from "../../errors.ts";
import { getsAll, subscriptionTypes } from "../../protocol/subscription-type.ts";
import { type Command, command, type Listed } from "../command.ts";
import { accessOf, connectTo, namedBrokers } from "../connection.ts";
import { withNearAdmin } from "../near-admin.ts";
import type { Values } from "../options.ts";
import { print, printError, toJson } from "../output.ts";
import { plain, table } from "../table.ts";
import { UsageError, wholeNumber } from "../usage.ts";
import { readBacklogs } from "./backlog.ts";
import { adminOptions, withAdmin } from "./connection.ts";
import { remove, removeOptions } from "./remove.ts";

export const list: Listed<Command> = {
  summary: "the subscriptions of a topic",
  ...command({
    name: "subscriptions list",
    arguments: ["TOPIC"],
    about: "The names of a topic's subscriptions.",
    options: adminOptions,
    async run(values, [topic = ""]) {
      const { subscriptions } = await withAdmin(values, (admin) => admin.topics.describe(topic));
      for (const line of values.json ? [toJson(subscriptions)] : subscriptions.map(plain)) {
        print(line);
      }
      return 0;
    },
  }),
};

export const backlog: Listed<Command> = {
  summary: "how far the subscriptions of a topic are behind",
  ...command({
    name: "subscriptions backlog",
    arguments: ["TOPIC"],
    about: `How many messages the subscriptions of a reliable topic are behind, as the brokers' metrics have it: since a consumer has acknowledged
something, and as it was when one was last connected. Where nothing is known, there is a question mark.`,
    options: {
      metrics: {
        type: "string",
        multiple: true,
        value: "URL",
        help: "a broker's metrics, as http://host:9040/metrics; may be repeated (default: the addresses that brokers name)",
      },
      ...adminOptions,
    },
    async run(values, [topic = ""]) {
      const { metrics } = values;
      const { mapBrokerUrl } = accessOf(values, []);
      const timeoutMs = wholeNumber("timeout-ms", values["timeout-ms"], 1) ?? 10_000;
      const found = await withAdmin(values, (admin) =>
        readBacklogs(admin, topic, { metrics, mapBrokerUrl, timeoutMs }),
      );
      const rows = found.map((one) => [one.topic, one.subscription, String(one.backlog ?? "?")]);
      print(values.json ? toJson(found) : table(["TOPIC", "SUBSCRIPTION", "BACKLOG"], rows));
      return 0;
    },
  }),
};

export const explain: Listed<Command> = {
  summary: "why a subscription gets nothing",
  ...command({
    name: "subscriptions explain",
    arguments: ["TOPIC", "SUBSCRIPTION"],
    about: "Tells what brokers know of a subscription, and what would help. Needs Danube 0.17 or later.",
    options: adminOptions,
    async run(values, [topic = "", subscription = ""]) {
      const found = await withAdmin(values, (admin) => admin.subscriptions.explain(topic, subscription));
      const lines = found.flatMap((one) => [
        adviceOf(one.topic, one),
        ...[one.diagnosis, ...one.suggestions].map((words) => `  the broker: ${words}`),
      ]);
      print(values.json ? toJson(found) : lines.join("\n"));
      return 0;
    },
  }),
};

export const create: Listed<Command> = {
  summary: "have a topic keep messages for consumers that come later",
  ...command({
    name: "subscriptions create",
    arguments: ["TOPIC", "SUBSCRIPTION"],
    about: `Creates a subscription of a reliable topic, before its first consumer: brokers keep what is published from then on. If it is there, nothing happens, and
its consumers are not disturbed.

  danube topics create /default/orders --reliable
  danube subscriptions create /default/orders billing --type exclusive`,
    options: {
      type: {
        type: "string",
        value: "TYPE",
        help: "that of its consumers (default: shared)",
        choices: subscriptionTypes,
      },
      ...adminOptions,
    },
    async run(values, [topic = "", subscription = ""]) {
      const { type = "shared", admin: adminUrl = process.env["DANUBE_ADMIN_URL"] || undefined } = values;
      if (adminUrl !== undefined && namedBrokers(values) === undefined) {
        throw new UsageError("--broker is missing: a subscription is created where consumers connect");
      }
      const created = await withNearAdmin({ ...values, adminTimeoutMs: values["timeout-ms"] }, async (admin) => {
        const missing = await partitionsWithout(admin, topic, subscription);
        const doubtful = missing.length === 0 ? await partitionsInDoubt(admin, topic, subscription) : [];
        const wanted = [...missing, ...doubtful];
        if (wanted.length === 0) {
          return false;
        }
        if (!getsAll(type)) {
          await refuseForgetful(admin, topic, subscription);
        }
        const danube = await connectTo(values);
        try {
          const options = { topic, subscription, type };
          await beginSubscription(
            danube,
            wanted[0] === undefined ? options : { ...options, partitions: wanted as number[] },
          ).catch((error) => (doubtful.length > 0 ? unlessHeld(error) : Promise.reject(error)));
        } finally {
          await danube.close();
        }
        return missing.length > 0;
      });
      const what = created ? `created, ${type}` : "is there already";
      print(values.json ? toJson({ subscription, topic, created }) : `${subscription} of ${topic}: ${what}`);
      return 0;
    },
  }),
};

/** The numbers of the partitions that keep nothing for the subscription; `undefined` is a topic without any. */
async function partitionsWithout(admin: Admin, topic: string, subscription: string): Promise<(number | undefined)[]> {
  const { dispatch, partitions } = await admin.topics.describe(topic);
  if (dispatch !== "reliable") {
    throw new DanubeError("DISPATCH_MISMATCH", `${topic} is non-reliable: its brokers keep no messages for anybody`);
  }
  const kept = await Promise.all(partitions.map((one) => admin.subscriptions.exists(one.topic, subscription)));
  return kept.flatMap((isKept, i) => (isKept ? [] : [partitions[i]?.topic === topic ? undefined : i]));
}

/**
 * From 0.17 on, brokers also list a subscription that only has a failure policy, and keeps nothing. Returns the partitions
 * where a consumer can make sure of it without receiving a message, and warns of the others.
 */
async function partitionsInDoubt(admin: Admin, topic: string, subscription: string): Promise<(number | undefined)[]> {
  const [diagnoses, ranges] = await Promise.all([
    admin.subscriptions.explain(topic, subscription),
    admin.topics.timeRange(topic),
  ]).catch((error) => (isUnavailableFeature(error) ? [[], []] : Promise.reject(error)));
  return diagnoses.flatMap(({ topic: name, status, consumers, backlog }, i) => {
    const last = ranges[i]?.last;
    if (status === "unknown" || consumers > 0) {
      return [];
    }
    if (last && backlog > last.offset) {
      const fix = "if it only has a failure policy, it keeps no messages until its first consumer starts";
      printError(`danube: ${name} reports no cursor for ${subscription}: ${fix}`);
    }
    return last ? [] : [name === topic ? undefined : i];
  });
}

/** Brokers that know no failure policies are of before 0.10. */
async function refuseForgetful(admin: Admin, topic: string, subscription: string): Promise<void> {
  try {
    await admin.subscriptions.failurePolicy(topic, subscription);
  } catch (error) {
    throw isDanubeError(error) && error.code === "UNSUPPORTED" ? keepsNothing(subscription) : error;
  }
}

const policyOptions = {
  "ack-timeout-ms": {
    type: "string",
    value: "MS",
    help: "until a message that is not acknowledged is delivered again (30000 at first)",
  },
  redeliveries: { type: "string", value: "N", help: "how often it is delivered again (5 at first)" },
  "delay-ms": { type: "string", value: "MS", help: "between a failure and the next delivery (1000 at first)" },
  "max-delay-ms": { type: "string", value: "MS", help: "the longest of these delays (60000 at first)" },
  backoff: {
    type: "string",
    value: "WORD",
    help: "whether the delay doubles each time (exponential at first)",
    choices: ["exponential", "fixed"],
  },
  poison: {
    type: "string",
    value: "WORD",
    help: "what follows the last delivery: the subscription waits for the message (block, as at first), or goes on without it",
    choices: ["block", "drop"],
  },
  "dead-letter": { type: "string", value: "TOPIC", help: "goes on without it, and publishes it to this topic" },
} as const;

export const policy: Listed<Command> = {
  summary: "what happens to messages that fail; sets it, too",
  ...command({
    name: "subscriptions policy",
    arguments: ["TOPIC", "SUBSCRIPTION"],
    about: `Tells what the broker does with messages of a reliable subscription that are not acknowledged, or sets what is given. Brokers read it when the
subscription gets its first consumer: set it before.

  danube subscriptions policy /default/orders billing --ack-timeout-ms 600000`,
    options: { ...policyOptions, ...adminOptions },
    async run(values, [topic = "", subscription = ""]) {
      const changes = changesIn(values);
      const found = await withAdmin(values, async (admin) => {
        // Of a topic that is not there, brokers know no policy either.
        await admin.topics.describe(topic);
        const before = await admin.subscriptions.failurePolicy(topic, subscription);
        if (Object.keys(changes).length === 0) {
          return before;
        }
        await admin.subscriptions.setFailurePolicy(topic, subscription, { ...before, ...changes });
        return admin.subscriptions.failurePolicy(topic, subscription);
      });
      const rows = Object.entries(found ?? {}).flatMap(([name, value]) =>
        value === undefined ? [] : [[name.replace(/[A-Z]/g, (letter) => ` ${letter.toLowerCase()}`), String(value)]],
      );
      const none = `${subscription}: no policy yet; brokers begin with their defaults`;
      print(values.json ? toJson(found ?? null) : found ? table(["SETTING", "VALUE"], rows) : none);
      return 0;
    },
  }),
};

/** Only what is given. */
function changesIn(values: Values<typeof policyOptions>): Partial<FailurePolicy> {
  const { backoff, poison, "dead-letter": deadLetterTopic } = values;
  if (poison !== undefined && deadLetterTopic !== undefined) {
    throw new UsageError("--poison and --dead-letter exclude each other");
  }
  const number = (option: keyof typeof policyOptions, min: number) => wholeNumber(option, values[option], min);
  const changes = {
    ackTimeoutMs: number("ack-timeout-ms", 1),
    maxRedeliveryCount: number("redeliveries", 0),
    baseRedeliveryDelayMs: number("delay-ms", 0),
    maxRedeliveryDelayMs: number("max-delay-ms", 0),
    backoffStrategy: backoff,
    poisonPolicy: deadLetterTopic === undefined ? poison : "dead-letter",
  };
  const given = Object.fromEntries(Object.entries(changes).filter(([, value]) => value !== undefined));
  return changes.poisonPolicy === undefined ? given : { ...given, deadLetterTopic };
}

export const unsubscribe: Listed<Command> = {
  summary: "delete a subscription, with its place in the topic",
  ...command({
    name: "subscriptions unsubscribe",
    arguments: ["TOPIC", "SUBSCRIPTION"],
    about: `Deletes a subscription that has no consumers. One of the same name begins anew, with the next message. If there is none, nothing happens.`,
    options: removeOptions,
    run: (values, [topic = "", subscription = ""]) =>
      remove(values, {
        of: { subscription, topic },
        find: async (admin) =>
          (await admin.topics.describe(topic)).subscriptions.includes(subscription) ||
          // Brokers cut the names that they list off at a slash.
          (await admin.subscriptions.failurePolicy(topic, subscription)),
        loss: () => "with its place in the topic: what it has not handled yet, it never will",
        remove: (admin) => admin.subscriptions.unsubscribe(topic, subscription),
      }),
  }),
};
