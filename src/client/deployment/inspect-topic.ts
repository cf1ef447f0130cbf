import type { Admin, TopicDescription } from "../../admin/admin.ts";
import type { Dispatch, Intent } from "../../cluster/topics/dispatch.ts";
import { DanubeError } from "../../errors.ts";
import type { ProducerSubscription } from "../../producer/options.ts";
import { ignoreCodes } from "../../registry/errors.ts";
import type { Schema } from "../../schema/schema.ts";
import type { Danube } from "../danube.ts";

export interface DeploymentClients {
  readonly danube: Danube;
  readonly admin: Admin;
}

/** A topic as it should be. */
export interface DesiredTopic {
  readonly topic: string;
  readonly schema?: Schema<never, unknown>;
  readonly partitions?: number | undefined;
  readonly dispatch: Dispatch;
  readonly intent?: Intent | undefined;
  readonly subscriptions: readonly ProducerSubscription[];
  /** The explicit windows, by subscription name. */
  readonly windows?: ReadonlyMap<string, number>;
}

export interface Inspection {
  /** Has the intent of an existing topic, even if the definition has none. */
  readonly plan: DesiredTopic;
  /** `undefined` if the topic is missing. `partitions` is 0 if it is not partitioned. */
  readonly existing: { readonly partitions: number } | undefined;
  readonly differences: string[];
}

/** Compares a topic with its plan, and rejects if they conflict. Writes nothing. */
export async function inspectTopic({ danube, admin }: DeploymentClients, plan: DesiredTopic): Promise<Inspection> {
  const { topic, dispatch, partitions: planned = 0, subscriptions } = plan;
  const description = await admin.topics.describe(topic).catch(ignoreCodes("TOPIC_NOT_FOUND", "NAMESPACE_NOT_FOUND"));
  if (!description) {
    return { plan, existing: undefined, differences: [] };
  }
  if (description.dispatch !== dispatch) {
    const problem = `${topic} must be ${dispatch}, but is ${description.dispatch}, which cannot be changed`;
    throw new DanubeError("DISPATCH_MISMATCH", `${problem}; use another name, or delete the topic`);
  }
  // The intent "realtime" sets nothing but the dispatch mode.
  if (dispatch === "reliable" && plan.intent !== undefined && plan.intent !== description.intent) {
    const problem = `${topic} must have the intent ${plan.intent}, but has ${description.intent ?? "none"}, which cannot be changed`;
    throw new DanubeError("TOPIC_CONFLICT", `${problem}; omit "intent", use another name, or delete the topic`);
  }
  const partitions = countPartitions(description);
  if (partitions === 0 && planned > 0) {
    throw new DanubeError(
      "TOPIC_CONFLICT",
      `${topic} already exists without partitions; omit "partitions", or use another name`,
    );
  }

  const plannedSubject = plan.schema?.subject;
  const subject = plannedSubject && (await danube.schemas.topicConfig(topic)).subject;
  if (subject && subject !== plannedSubject) {
    throw new DanubeError("SCHEMA_MISMATCH", `${topic} uses the subject ${subject}, not ${plannedSubject}`);
  }

  const isListed = (name: string) => subscriptions.some((listed) => listed.name === name);
  const unlisted = description.subscriptions.filter((name) => !isListed(name));
  const differences = unlisted.map((name) => `${topic} has the unlisted subscription ${name}`);
  if (partitions > planned) {
    differences.push(`${topic} has ${partitions} partitions, and the definition ${planned || "none"}`);
  }
  return { plan: { ...plan, intent: description.intent }, existing: { partitions }, differences };
}

function countPartitions({ topic, partitions }: TopicDescription): number {
  return partitions[0]?.topic === topic ? 0 : partitions.length;
}
