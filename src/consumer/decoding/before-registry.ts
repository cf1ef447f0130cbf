import type { Cluster } from "../../cluster/cluster.ts";
import { directTarget } from "../../cluster/connection-pool.ts";
import { judge } from "../../cluster/error-table.ts";
import { recover } from "../../cluster/recovery.ts";
import { hasRegistry } from "../../protocol/has-registry.ts";
import type { PayloadDecoder } from "../../schema/schema.ts";

/**
 * Returns the decoder that matches the broker version. Before Danube 0.6, some schemas use a different encoding, and
 * messages do not indicate which encoding they use. For those schemas, this function queries a broker, retrying until
 * `signal` aborts.
 */
export async function schemaAsWritten(
  { seeds, brokers, backoff, events, attemptTimeoutMs: timeoutMs }: Cluster,
  topic: string,
  schema: PayloadDecoder<unknown> | undefined,
  signal: AbortSignal,
): Promise<PayloadDecoder<unknown> | undefined> {
  const { decode } = schema?.beforeRegistry ?? {};
  if (!decode) {
    return schema;
  }
  const ask = () => seeds.ask((url) => hasRegistry(brokers, directTarget(url), { timeoutMs, signal }));
  const isNew = await recover(ask, {
    backoff,
    events,
    topic,
    signal,
    judge: (reason) => judge("HealthCheck", reason, topic),
  });
  return isNew ? schema : { ...schema, decode };
}
