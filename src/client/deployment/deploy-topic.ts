import type { Admin } from "../../admin/admin.ts";
import { checkAdmin } from "../../admin/check-admin.ts";
import { brokerTopicNames } from "../../cluster/topics/partition-layout.ts";
import {
  deadLetterTopicOfIntent,
  hasIntentSuffix,
  retainingSubscription,
} from "../../consumer/dead-letters/letter-topic.ts";
import { checkArguments } from "../../lib/arguments.ts";
import { describe } from "../../lib/check.ts";
import { isPlainObject } from "../../lib/cross-realm.ts";
import { optionError } from "../../lib/error-details.ts";
import type { Danube } from "../danube.ts";
import type { TopicConsumerOptions, TopicDefinition } from "../define-topic.ts";
import { internalsOf } from "../internals.ts";
import { registerSchema } from "../register-schema.ts";
import { applyPlan } from "./apply-plan.ts";
import { type DesiredTopic, type Inspection, inspectTopic } from "./inspect-topic.ts";
import { compareTypes } from "./subscription-types.ts";

/** The result of {@link deployTopic}, as human-readable lines. */
export interface Deployment {
  /** What the call has created or changed. Empty if everything was in place. */
  changes: string[];
  /**
   * The subscriptions and partitions that the brokers have, but the definition does not, and the subscriptions that are
   * loaded with another type. They are kept.
   */
  differences: string[];
}

/**
 * Creates whatever a definition needs and the brokers lack: the schema version, namespaces, dead-letter topics, the
 * topic, its partitions, its binding to the subject, and its subscriptions with their failure policies. Run it from one
 * job before the services start. It is idempotent, deletes nothing, and ignores the options `create` and `register`.
 *
 * Before it writes anything, it rejects with:
 *
 * - `DISPATCH_MISMATCH` if the topic has another dispatch mode, or a dead-letter topic is non-reliable.
 * - `SCHEMA_MISMATCH` if the topic uses another subject.
 * - `SCHEMA_INCOMPATIBLE` if the schema breaks its subject's compatibility, as in `registerSchema`.
 * - `TOPIC_CONFLICT` if the topic exists without partitions, or without the definition's intent.
 *
 * @example
 * ```ts
 * const orders = defineTopic({ topic: "/shop/orders", subscriptions: [{ name: "billing" }], create: false });
 * const { changes, differences } = await deployTopic(danube, admin, orders);
 * ```
 */
export async function deployTopic(
  danube: Danube,
  admin: Admin,
  definition: TopicDefinition<never, unknown>,
): Promise<Deployment> {
  checkArguments("deployTopic(danube, admin, definition)", 3, arguments);
  internalsOf(danube);
  checkAdmin("admin", admin);
  const { main, deadLetters } = plansOf(definition);
  const clients = { danube, admin };
  const inspection = await inspectTopic(clients, main);
  const deadLetterTopics = new Set([...deadLetters, ...deadLetterTopicsOfIntent(inspection)]);
  const others = await Promise.all(
    Array.from(deadLetterTopics, (topic) => inspectTopic(clients, deadLetterPlan(topic))),
  );

  const changes: string[] = [];
  const { schema } = main;
  if (schema?.subject !== undefined) {
    // The last check, because it writes if it passes.
    const { version, isNewVersion } = await registerSchema(danube, schema);
    changes.push(...(isNewVersion ? [`registered version ${version} of ${schema.subject}`] : []));
  }
  for (const inspected of [...others, inspection]) {
    changes.push(...(await applyPlan(clients, inspected)));
  }
  // Dead-letter topics may have further readers and any number of partitions.
  return { changes, differences: [...inspection.differences, ...(await compareTypes(clients, inspection))] };
}

function plansOf(definition: TopicDefinition<never, unknown>): { main: DesiredTopic; deadLetters: string[] } {
  if (!isPlainObject(definition?.producer) || !isPlainObject(definition.consumers)) {
    throw optionError("definition", `must be the result of defineTopic(); received ${describe(definition)}`);
  }
  const { topic, schema, partitions, dispatch } = definition.producer;
  const consumers = Object.values(definition.consumers) as TopicConsumerOptions<unknown>[];
  const subscriptions = consumers.map(({ subscription, type, from }) => ({ name: subscription, type, from }));
  const windows = new Map(
    consumers.flatMap(({ subscription, window }) => (window === undefined ? [] : [[subscription, window] as const])),
  );
  return {
    main: { topic, schema, partitions, dispatch, intent: definition.intent, subscriptions, windows },
    deadLetters: consumers.flatMap(({ deadLetter }) => deadLetter ?? []),
  };
}

/** Brokers write to these even for a subscription with `deadLetter`, and may not be allowed to create topics. */
function deadLetterTopicsOfIntent({ plan, existing }: Inspection): string[] {
  const names = brokerTopicNames(plan.topic, Math.max(plan.partitions ?? 0, existing?.partitions ?? 0));
  return plan.subscriptions.length > 0 ? names.flatMap((name) => deadLetterTopicOfIntent(plan.intent, name) ?? []) : [];
}

function deadLetterPlan(topic: string): DesiredTopic {
  return { topic, dispatch: "reliable", subscriptions: [retainingSubscription(hasIntentSuffix(topic))] };
}
