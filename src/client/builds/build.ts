import type { Consumers, ConsumersOptions } from "../../consumer/subscribe.ts";
import type { ClientContext } from "../../context.ts";
import type { watchUnsubscribedTopics } from "../../provisioning/unsubscribed-topics.ts";
import type { createSchemas } from "../../registry/create-schemas.ts";
import type { cancel } from "../../requester/cancel.ts";
import type { createRequesters } from "../../requester/create-requester.ts";
import type { TransportTable } from "../../transport/select-transport.ts";
import type { createHealth } from "../health.ts";
import type { ResolvedOptions } from "../options.ts";

/** The parts that differ between entry points. A bundle contains only the parts that its entry point imports. */
export interface Build {
  readonly transports: TransportTable;
  /** Throws `TypeError` for valid options that this build does not support. */
  readonly checkOptions?: (options: ResolvedOptions) => void;
  readonly createSchemas: typeof createSchemas;
  readonly createConsumers: (context: ClientContext, options: ConsumersOptions) => Consumers;
  readonly createRequesters: typeof createRequesters;
  readonly createHealth: typeof createHealth;
  /** Only the entry point for Node, Deno and Bun includes it. */
  readonly watchUnsubscribedTopics?: typeof watchUnsubscribedTopics | undefined;
  readonly cancel: typeof cancel;
}
