import { Buffer } from "node:buffer";
import { kindOf } from "../../lib/check.ts";
import { optionError, withDetails } from "../../lib/error-details.ts";
import { CallFailure } from "../call-failure.ts";
import { plainWords } from "../error-causes.ts";
import { permissionDenial } from "./failure.ts";

/** An HTTP proxy that supports CONNECT tunnels (RFC 9110 §9.3.6). */
export interface HttpProxy {
  /** The proxy URL without credentials, for use in error messages. */
  name: string;
  host: string;
  port: number;
  /** The value of the `Proxy-Authorization` header. */
  authorization: string | undefined;
}

/** Parses the "proxy" option. Throws a `TypeError` whose message never contains the password. */
export function readProxy(given: unknown): HttpProxy {
  const wrong = (why: string) =>
    optionError("proxy", `must be http://host:port or http://user:password@host:port${why}`);
  if (typeof given !== "string") {
    throw wrong(`, received ${kindOf(given)}`);
  }
  const url = parsed(given);
  if (url?.protocol === "https:") {
    throw wrong("; HTTPS proxies are not supported");
  }
  if (url?.protocol !== "http:" || !/^https?:\/\//i.test(given.trim())) {
    throw wrong("; percent-encode characters such as / # ? in the password");
  }
  if (url.pathname !== "/" || url.search !== "" || url.hash !== "") {
    throw wrong(", without a path, query or fragment");
  }
  const { username, password, hostname, port } = url;
  return {
    name: url.origin,
    host: hostname.replace(/^\[|\]$/g, ""),
    port: Number(port || 80),
    authorization:
      username === "" && password === ""
        ? undefined
        : `Basic ${Buffer.from(`${decoded(username)}:${decoded(password)}`).toString("base64")}`,
  };
}

function parsed(text: string): URL | undefined {
  try {
    return new URL(text);
  } catch {
    // Discard the error, because some runtimes include the URL and its password in the message.
    return undefined;
  }
}

/** Percent-decodes a string. A percent sign that does not start an escape is kept literally. */
function decoded(text: string): string {
  try {
    return decodeURIComponent(text.replace(/%(?![0-9a-f]{2})/gi, "%25"));
  } catch {
    throw optionError("proxy", "has a user name or password that is not valid percent-encoded UTF-8");
  }
}

/** Size limit for the proxy's response header, in bytes. */
const longestHead = 65_536;

/** A CONNECT request and its response, independent of the socket that carries them. */
export interface TunnelHandshake {
  readonly request: Uint8Array;
  /**
   * Consumes a chunk of the response. Once the tunnel is open, returns the bytes that followed the response.
   * Throws a {@link CallFailure} if the proxy rejects the request.
   */
  receive(chunk: Uint8Array): Uint8Array | undefined;
  /** Creates the failure for a proxy that has not responded within `ms` milliseconds. */
  timedOut(ms: number): CallFailure;
  /** Creates the failure for a proxy that closed the connection without responding. */
  closed(): CallFailure;
  /** Creates the failure for a socket error. */
  failed(reason: unknown): CallFailure;
}

/** Creates the handshake for a tunnel to `target` (`host:port`). The proxy resolves the host name. */
export function createTunnelHandshake(proxy: HttpProxy, target: string): TunnelHandshake {
  const through = `cannot connect to ${target}: the proxy ${proxy.name}`;
  const credentials = proxy.authorization === undefined ? "" : `Proxy-Authorization: ${proxy.authorization}\r\n`;
  let head = Buffer.alloc(0);

  function receive(chunk: Uint8Array): Uint8Array | undefined {
    head = Buffer.concat([head, chunk]);
    const text = head.toString("latin1");
    const end = text.indexOf("\r\n\r\n");
    const isHttp = text.startsWith("HTTP/1.".slice(0, text.length));
    if (!isHttp || (end < 0 && head.length > longestHead)) {
      throw new CallFailure("garbled", `${through} sent an invalid HTTP response`);
    }
    if (end < 0) {
      return undefined;
    }
    const status = Number(/^HTTP\/1\.\d (\d{3})/.exec(text)?.[1]);
    const rest = head.subarray(end + 4);
    if (status >= 100 && status < 200) {
      // Skip the interim response and wait for the final one.
      head = Buffer.alloc(0);
      return receive(rest);
    }
    if (status >= 200 && status < 300) {
      return rest;
    }
    throw refusal(through, status);
  }

  return {
    request: Buffer.from(`CONNECT ${target} HTTP/1.1\r\nHost: ${target}\r\n${credentials}\r\n`),
    receive,
    timedOut: (ms) => new CallFailure("unreachable", `${through} did not respond within ${ms} ms`),
    closed: () => new CallFailure("unreachable", `${through} closed the connection without a response`),
    failed(reason) {
      const denial = permissionDenial(reason, `${proxy.host}:${proxy.port}`);
      const message = `${through} cannot be reached: ${denial ?? plainWords(reason)}`;
      return new CallFailure(denial ? "forbidden" : "unreachable", message, { cause: reason });
    },
  };
}

function refusal(through: string, status: number): CallFailure {
  const said = `${through} responded with HTTP ${status}`;
  if (status === 407) {
    return withDetails(new CallFailure("forbidden", `${said}; set a valid user name and password in "proxy"`), {
      httpStatus: status,
    });
  }
  if (status === 401 || status === 403) {
    return new CallFailure("forbidden", `${said}: access denied`);
  }
  // Retryable statuses indicate that the broker is unavailable or the proxy is overloaded.
  return (status >= 500 && status !== 501 && status !== 505) || status === 408 || status === 429
    ? new CallFailure("unreachable", said)
    : new CallFailure("garbled", `${said}; check that the proxy supports CONNECT`);
}
