import type { BrokerInfo } from "../../gen/danube_admin/danube_admin_pb.ts";
import { normaliseUrl, typedUrl } from "../cluster/routing/broker-url.ts";
import { DanubeError } from "../errors.ts";
import { withDetails } from "../lib/error-details.ts";
import { syncResult } from "../lib/user-callbacks.ts";
import { has } from "./errors.ts";

// Brokers 0.16 and earlier serve the admin API on a separate port instead of the client port.

/** The default admin port. */
const ownPort = "50051";

/** Replaces the port of `url` with the default admin port. */
export function atOwnPort(url: string): string {
  const own = new URL(url);
  own.port = ownPort;
  return own.origin;
}

export interface OwnPortOptions {
  /** Lists the brokers of the cluster whose admin API is at `url`. */
  listBrokers(url: string): Promise<readonly BrokerInfo[]>;
  mapBrokerUrl: ((url: string) => string) | undefined;
}

/**
 * Finds the admin URL of the broker whose client URL is `url`. The default admin port on that host may belong to
 * another cluster, so the port is used only if its broker list contains a broker with the same client port as `url`.
 * The scheme of `url` is preserved, so that the token is never downgraded to a plaintext connection.
 */
export async function findOwnPort(url: string, { listBrokers, mapBrokerUrl }: OwnPortOptions): Promise<string> {
  const own = atOwnPort(url);
  const isHere = ({ brokerAddr }: BrokerInfo): boolean => {
    try {
      const named = normaliseUrl(brokerAddr, url.startsWith("https:"));
      return portOf(mapBrokerUrl ? typedUrl(syncResult(mapBrokerUrl(named)), false) : named) === portOf(url);
    } catch {
      return false;
    }
  };
  let why = "";
  let cause: unknown;
  if (own !== url) {
    try {
      if ((await listBrokers(own)).some(isHere)) {
        return own;
      }
      why = "lists different brokers";
    } catch (error) {
      if (has(error, "UNAUTHENTICATED")) {
        throw error;
      }
      why = `could not be queried (${(error as Error).message})`;
      cause = error;
    }
    why = ` (as in Danube 0.16 and earlier), and port ${ownPort} on the same host ${why}`;
  }
  const message = `${url} does not serve the admin API${why}; set "url" to the admin address`;
  throw withDetails(new DanubeError("UNSUPPORTED", message, { cause }), { options: ["url"] });
}

function portOf(url: string): string {
  const { port, protocol } = new URL(url);
  return port || (protocol === "https:" ? "443" : "80");
}
