import type { BrokerInfo } from "../../gen/danube_admin/danube_admin_pb.ts";
import { normaliseUrl, typedUrl } from "../cluster/broker-url.ts";
import { DanubeError } from "../errors.ts";
import { withDetails } from "../lib/error-details.ts";
import { syncResult } from "../lib/user-callbacks.ts";
import { has } from "./errors.ts";

// Brokers before 0.17 have their administration on a port of its own, and not on that for clients.

/** The port, unless their configuration has another one. */
const ownPort = "50051";

/** A broker's URL with it. */
export function atOwnPort(url: string): string {
  const own = new URL(url);
  own.port = ownPort;
  return own.origin;
}

export interface OwnPortOptions {
  /** Gives all brokers of the cluster whose administration is there. */
  listBrokers(url: string): Promise<readonly BrokerInfo[]>;
  mapBrokerUrl: ((url: string) => string) | undefined;
}

/**
 * Where the administration of the broker is whose port for clients is at `url`. The usual port of the same host may belong to another cluster, in which
 * nothing must be changed: it counts only if a broker is named there that has the port of `url`. The scheme stays, and with it what protects the token.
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
      why = "names other brokers";
    } catch (error) {
      if (has(error, "UNAUTHENTICATED")) {
        throw error;
      }
      why = `cannot be asked (${(error as Error).message})`;
      cause = error;
    }
    why = `, as before Danube 0.17, and port ${ownPort} of the same host ${why}`;
  }
  const message = `${url} has no administration${why}; "url" must name the port for it`;
  throw withDetails(new DanubeError("UNSUPPORTED", message, { cause }), { options: ["url"] });
}

function portOf(url: string): string {
  const { port, protocol } = new URL(url);
  return port || (protocol === "https:" ? "443" : "80");
}
