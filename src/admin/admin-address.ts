import type { BrokerInfo } from "../../gen/danube_admin/danube_admin_pb.ts";

/**
 * Returns the host and port of a broker's admin API. The scheme is omitted because brokers report the scheme of their
 * client port, which may differ. A wildcard listen address such as `0.0.0.0` is replaced with the client URL's host.
 */
export function adminAddressOf({ adminAddr, brokerAddr }: Pick<BrokerInfo, "adminAddr" | "brokerAddr">): string {
  const [, host = "", port] = /^(?:\w+:\/\/)?(.*?)(:\d+)?\/?$/.exec(adminAddr) ?? [];
  const [, clientHost = host] = /^(?:\w+:\/\/)?(.*?)(?::\d+)?\/?$/.exec(brokerAddr) ?? [];
  return `${host === "0.0.0.0" || host === "[::]" ? clientHost : host}${port}`;
}

/** Returns the URL of the Prometheus page that a broker advertises, if any. */
export function advertisedMetricsUrl(broker: { url: string; metricsAddress: string } | undefined): string | undefined {
  return broker?.metricsAddress
    ? `http://${adminAddressOf({ adminAddr: broker.metricsAddress, brokerAddr: broker.url })}/metrics`
    : undefined;
}
