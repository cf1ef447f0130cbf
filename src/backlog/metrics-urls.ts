import { splitAddresses } from "../cluster/routing/brokers-option.ts";
import { describe } from "../lib/check.ts";
import { optionError } from "../lib/error-details.ts";
import { tryParseUrl } from "../lib/safe-text.ts";

/** Returns the URLs of a `metrics` option. Throws a `TypeError` if one is invalid. */
export function resolveMetricsUrls(metrics: unknown): string[] {
  const entries = [metrics].flat();
  const addresses = entries.every((entry) => typeof entry === "string") ? entries.flatMap(splitAddresses) : [];
  if (addresses.length === 0) {
    throw optionError("metrics", `must be a URL or a non-empty array of URLs; received ${describe(metrics)}`);
  }
  return addresses.map((address) => {
    const url = tryParseUrl(address.includes("://") ? address : `http://${address}`);
    // The message omits the address, which may contain a password.
    if (!url || !/^https?:$/.test(url.protocol) || url.username !== "" || url.password !== "") {
      throw optionError("metrics", "must have the form http://host:9040/metrics, without credentials");
    }
    return url.pathname === "/" ? `${url.origin}/metrics${url.search}` : url.href;
  });
}

const firstClientPort = 6_650;
const firstMetricsPort = 9_040;
const maxBrokersPerHost = 10;

/** Danube's configuration and Compose files pair 6650 with 9040, 6651 with 9041, and so on. */
export function conventionalMetricsUrl(brokerUrl: string): string | undefined {
  const { hostname, port } = new URL(brokerUrl);
  const index = Number(port) - firstClientPort;
  return index >= 0 && index < maxBrokersPerHost ? `http://${hostname}:${firstMetricsPort + index}/metrics` : undefined;
}
