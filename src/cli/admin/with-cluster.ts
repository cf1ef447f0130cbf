import { resolveOptions } from "../../client/options.ts";
import { type Cluster, createCluster } from "../../cluster/cluster.ts";
import { selectTransport } from "../../transport/select-transport.ts";
import { nodeTransports } from "../../transport/tables/node.ts";
import { type ConnectionValues, resolveConnectOptions } from "../connection.ts";

/** Runs `callback`, which queries the client ports, and closes the connections. Prints no warnings. */
export async function withCluster<T>(
  values: ConnectionValues,
  callback: (cluster: Cluster) => Promise<T>,
  attemptTimeoutMs?: number,
): Promise<T> {
  const options = resolveOptions({ ...resolveConnectOptions(values), attemptTimeoutMs, onEvent() {} });
  const cluster = createCluster(options, selectTransport(options, nodeTransports));
  try {
    return await callback(cluster);
  } finally {
    cluster.close();
  }
}
