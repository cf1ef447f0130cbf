import { Code, ConnectError } from "@connectrpc/connect";
import type { NewTopicOptions } from "../types.ts";

type IntentName = NonNullable<NewTopicOptions["intent"]>;

/** The settings that brokers derive from the intent of a new topic. */
export interface IntentSettings {
  readonly name: IntentName;
  readonly reliable: boolean;
  /** Maximum number of redeliveries of a failed message. */
  readonly maxRedeliveries: number;
  /** Delay before the first redelivery. The delay doubles with each further redelivery. */
  readonly firstDelayMs: number;
  /**
   * Whether a message that exhausts its redeliveries is dead-lettered. If `false`, the message stalls the subscription.
   */
  readonly hasDeadLetters: boolean;
}

const intents: Readonly<Record<IntentName, Omit<IntentSettings, "name"> & { aliases: string }>> = {
  realtime: {
    reliable: false,
    maxRedeliveries: 0,
    firstDelayMs: 0,
    hasDeadLetters: false,
    aliases: "telemetry_firehose firehose telemetry ephemeral",
  },
  event_stream: {
    reliable: true,
    maxRedeliveries: 3,
    firstDelayMs: 500,
    hasDeadLetters: true,
    aliases: "agent_event_mesh event_mesh events lakehouse_feed lakehouse custom",
  },
  task_queue: {
    reliable: true,
    maxRedeliveries: 5,
    firstDelayMs: 1_000,
    hasDeadLetters: true,
    aliases: "agent_task_queue tasks work_queue",
  },
  audit_log: {
    reliable: true,
    maxRedeliveries: 10,
    firstDelayMs: 500,
    hasDeadLetters: false,
    aliases: "tool_invocation_log tool_log audit state_log",
  },
};

export const intentNames = Object.keys(intents) as readonly IntentName[];

/** Resolves an intent name or alias. Throws the real broker's error for an unknown name. */
export function resolveIntent(input: string): IntentSettings | undefined {
  const normalized = input.trim().toLowerCase().replaceAll("-", "_");
  if (normalized === "") {
    return undefined;
  }
  const name = intentNames.find(
    (candidate) => candidate === normalized || intents[candidate].aliases.split(" ").includes(normalized),
  );
  if (name === undefined) {
    const reason = `unknown stream intent '${normalized}' (expected: ${intentNames.join(", ")})`;
    throw new ConnectError(`invalid stream intent: ${reason}`, Code.InvalidArgument);
  }
  return { name, ...intents[name] };
}

/** Returns the summary that DescribeTopic reports. */
export function describeIntent(intent: IntentSettings, topic: string): string {
  const { name, reliable, maxRedeliveries, firstDelayMs, hasDeadLetters } = intent;
  if (!reliable) {
    return `${name} (delivery=non_reliable, in_memory)`;
  }
  const sync = name === "event_stream" ? "os_cache_flush" : "fsync_batch";
  const poison = hasDeadLetters ? `dead_letter, dlq=${topic}-dlq` : "block, dlq=none";
  return `${name} (delivery=reliable, wal_sync=${sync}, max_retries=${maxRedeliveries}, backoff_ms=${firstDelayMs}, poison_policy=${poison})`;
}
