/** When a broker last responded to a call or sent a message, on the monotonic clock. A proxy's errors do not count. */
export interface LastResponse {
  at: number;
}

/** The only record of that time. It holds only plain data, so that the requests of a Cloudflare Worker can share it. */
export type LastResponses = Map<string, LastResponse>;

/** Returns the live record of a broker, which all connections to it share. */
export function lastResponseOf(
  records: LastResponses,
  { url, behindProxy }: { url: string; behindProxy?: string | undefined },
): LastResponse {
  const key = `${url} ${behindProxy}`;
  const record = records.get(key) ?? { at: Number.NEGATIVE_INFINITY };
  records.set(key, record);
  return record;
}
