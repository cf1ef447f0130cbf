/** Where a broker URL points, in the form that socket APIs take. */
export interface Endpoint {
  /** A host name or an IP address, without the brackets of IPv6. */
  readonly host: string;
  readonly port: number;
  /** `host:port`, with the brackets of IPv6. */
  readonly authority: string;
  readonly secure: boolean;
}

export function endpointOf(url: string): Endpoint {
  const { protocol, hostname, port: explicitPort } = new URL(url);
  const secure = protocol === "https:";
  const port = Number(explicitPort || (secure ? 443 : 80));
  return { host: hostname.replace(/^\[|\]$/g, ""), port, authority: `${hostname}:${port}`, secure };
}
