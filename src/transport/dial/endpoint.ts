/** The parts of a broker URL that socket APIs require. */
export interface Endpoint {
  /** Host name or IP address. IPv6 addresses are not enclosed in brackets. */
  readonly host: string;
  readonly port: number;
  /** The address as `host:port`. IPv6 addresses are enclosed in brackets. */
  readonly authority: string;
  readonly secure: boolean;
}

export function endpointOf(url: string): Endpoint {
  const { protocol, hostname, port: explicitPort } = new URL(url);
  const secure = protocol === "https:";
  const port = Number(explicitPort || (secure ? 443 : 80));
  return { host: hostname.replace(/^\[|\]$/g, ""), port, authority: `${hostname}:${port}`, secure };
}
