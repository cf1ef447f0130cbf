import type { IncomingMessage, ServerResponse } from "node:http";

const localHost = /^(localhost|.+\.localhost|127\.\d+\.\d+\.\d+|\[::1\])$/;

/**
 * Sets the CORS headers, responds to preflight requests, and rejects requests from disallowed origins.
 *
 * @param origins The allowed origins. `undefined` allows localhost and loopback addresses.
 * @returns Whether the request still needs a response.
 */
export function applyCors(
  { method, headers }: IncomingMessage,
  response: ServerResponse,
  origins: readonly string[] | undefined,
): boolean {
  const { origin } = headers;
  // Only browsers send an origin.
  if (origin === undefined) {
    return true;
  }
  response.setHeader("vary", "origin");
  if (!(origins ? origins.includes(origin) : isLocal(origin))) {
    response
      .writeHead(403, { "content-type": "text/plain" })
      .end('This origin is not allowed. Add it to "web.origins".');
    return false;
  }
  response.setHeader("access-control-allow-origin", origin);
  if (method !== "OPTIONS") {
    response.setHeader("access-control-expose-headers", "*");
    return true;
  }
  response.setHeader("access-control-allow-methods", "POST");
  response.setHeader("access-control-allow-headers", headers["access-control-request-headers"] ?? "");
  response.setHeader("access-control-max-age", "7200");
  response.writeHead(204).end();
  return false;
}

function isLocal(origin: string): boolean {
  return URL.canParse(origin) && localHost.test(new URL(origin).hostname);
}
