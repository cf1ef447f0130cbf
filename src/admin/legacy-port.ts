import type { BrokerInfo } from "../../gen/danube_admin/danube_admin_pb.ts";
import { normalizeUrl, normalizeUserUrl } from "../cluster/names/broker-url.ts";
import { DanubeError } from "../errors.ts";
import { withDetails } from "../lib/error-details.ts";
import { syncResult } from "../lib/user-callbacks.ts";
import { hasErrorCode } from "./errors.ts";

// Brokers 0.16 and earlier serve the admin API on a separate port instead of the client port.

/** The default admin port. */
const defaultAdminPort = "50051";

/** Replaces the port of `url` with the default admin port. */
export function withDefaultAdminPort(url: string): string {
  const adminUrl = new URL(url);
  adminUrl.port = defaultAdminPort;
  return adminUrl.origin;
}

export interface LegacyAdminUrlOptions {
  /** Lists the brokers of the cluster whose admin API is at `url`. */
  listBrokers(url: string): Promise<readonly BrokerInfo[]>;
  mapBrokerUrl: ((url: string) => string) | undefined;
}

/**
 * Finds the admin URL of the broker whose client URL is `url`. The default admin port on that host may belong to
 * another cluster, so the port is used only if its broker list contains a broker with the same client port as `url`.
 * The scheme of `url` is preserved, so that the token is never downgraded to a plaintext connection.
 */
export async function findLegacyAdminUrl(
  url: string,
  { listBrokers, mapBrokerUrl }: LegacyAdminUrlOptions,
): Promise<string> {
  const adminUrl = withDefaultAdminPort(url);
  const hasSameClientPort = ({ brokerAddr }: BrokerInfo): boolean => {
    try {
      const advertisedUrl = normalizeUrl(brokerAddr, url.startsWith("https:"));
      return (
        portOf(mapBrokerUrl ? normalizeUserUrl(syncResult(mapBrokerUrl(advertisedUrl)), false) : advertisedUrl) ===
        portOf(url)
      );
    } catch {
      return false;
    }
  };
  let detail = "";
  let cause: unknown;
  if (adminUrl !== url) {
    try {
      if ((await listBrokers(adminUrl)).some(hasSameClientPort)) {
        return adminUrl;
      }
      detail = "lists different brokers";
    } catch (error) {
      if (hasErrorCode(error, "UNAUTHENTICATED")) {
        throw error;
      }
      detail = `could not be queried (${(error as Error).message})`;
      cause = error;
    }
    detail = ` (as in Danube 0.16 and earlier), and port ${defaultAdminPort} on the same host ${detail}`;
  }
  const message = `${url} does not serve the admin API${detail}; set "url" to the admin address`;
  throw withDetails(new DanubeError("UNSUPPORTED", message, { cause }), { options: ["url"] });
}

function portOf(url: string): string {
  const { port, protocol } = new URL(url);
  return port || (protocol === "https:" ? "443" : "80");
}
