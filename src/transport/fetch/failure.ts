import { bunBuildHint } from "../../lib/bun-build-hint.ts";
import { CallFailure } from "../call-failure.ts";
import { isForbidden, plainWords } from "../error-causes.ts";
import { byHttpStatus, redirectTo, unknownCoding } from "../grpc/status.ts";

// Runtimes report fetch failures differently. Node and edge-runtime put an error code in the chain of causes, Bun sets
// the code on the error itself, and Deno provides only a message. Browsers provide no details, so that pages cannot
// probe other origins. workerd provides no details either.

const unreachable =
  /ECONNREFUSED|ENOTFOUND|EAI_[A-Z]+|EHOSTUNREACH|ENETUNREACH|connect ETIMEDOUT|CONNECT_TIMEOUT|Unable to connect|client error \(Connect\)|bad port|are blocked/;
const untrusted =
  /certificate|SELF_SIGNED|UNABLE_TO_VERIFY|\bCERT_|ERR_TLS_|WRONG_VERSION_NUMBER|wrong version number|\balert\b|TLS handshake|corrupt message/i;
const notHttp = /not match the HTTP|HPE_|invalid HTTP version|Malformed_HTTP_Response/i;

const wantsProxy = `fetch requires an Envoy proxy with gRPC-Web in front of the brokers, which support only HTTP/2 (see examples/edge/envoy.yaml)${bunBuildHint}`;
/** Browser globals, if present. */
const page = globalThis as { location?: { origin: string; protocol: string }; navigator?: { onLine?: boolean } };
const isOffline = () => page.navigator?.onLine === false;

/** Lists the possible causes of a failure that the runtime does not explain. */
function mayBe(url: string): string {
  const { location } = page;
  const isSecure = url.startsWith("https:");
  const possible = [
    "the server is unavailable",
    "it is not an Envoy proxy with gRPC-Web (see examples/edge/envoy.yaml)",
    ...(location ? [`its CORS settings do not allow the origin ${location.origin}`] : []),
    ...(isSecure ? ["its certificate is not trusted"] : []),
    ...(!isSecure && location?.protocol === "https:" ? ["an https page cannot call an http URL"] : []),
  ];
  const list = `${possible.slice(0, -1).join(", ")}, or ${possible.at(-1)}`;
  return location
    ? `browsers do not report the cause (see the browser console); possible causes: ${list}`
    : `this runtime does not report the cause; possible causes: ${list}`;
}

/** Classifies a rejection from `fetch`, other than an abort. `answered` is true if the server has ever responded. */
export function fetchFailure(reason: unknown, url: string, answered: boolean): CallFailure {
  const told = plainWords(reason);
  const failure = (kind: CallFailure["kind"], words: string) => new CallFailure(kind, words, { cause: reason });
  // Remove the host name, which could match the patterns below.
  const plain = told.replaceAll(new URL(url).hostname, "");
  if (isForbidden(plain)) {
    return failure("forbidden", `cannot connect to ${url}: ${told}`);
  }
  if (untrusted.test(plain)) {
    return failure("untrusted", `TLS handshake with ${url} failed: ${told}`);
  }
  if (unreachable.test(plain)) {
    return failure("unreachable", `cannot connect to ${url}: ${told}`);
  }
  if (notHttp.test(plain)) {
    return failure("garbled", `${url} did not respond with HTTP/1.1 (${told}); ${wantsProxy}`);
  }
  const { cause, code } = reason as { cause?: unknown; code?: unknown };
  const isTold = cause !== undefined || code !== undefined;
  if (!isTold && isOffline()) {
    return failure(answered ? "lost" : "silent", `${url} cannot be reached: this device is offline (${told})`);
  }
  return answered
    ? failure("lost", `the connection to ${url} was lost: ${told}`)
    : failure("silent", `no response from ${url} (${told}); ${isTold ? wantsProxy : mayBe(url)}`);
}

/** Creates the failure for an error while reading the response body. */
export function brokenOff(reason: unknown, url: string): CallFailure {
  return new CallFailure("lost", `the response from ${url} was interrupted: ${plainWords(reason)}`, { cause: reason });
}

/** Returns a failure if the response is not gRPC-Web. `words` is its plain-text body, if any. */
export function notGrpcWeb(url: string, response: Response, words: string): CallFailure | undefined {
  const { status, headers } = response;
  const type = headers.get("content-type") ?? "";
  const isWeb = /^application\/grpc-web(\+proto(buf)?)? *(;|$)/i.test(type);
  if (isWeb && (response.ok || headers.has("grpc-status"))) {
    return unknownCoding(url, headers.get("grpc-encoding"));
  }
  const wanted = "gRPC-Web";
  const hint = "check that the server is an Envoy proxy with the grpc_web filter (see examples/edge/envoy.yaml)";
  const isOpaque = response.type === "opaqueredirect";
  if (!response.ok && !isOpaque) {
    return byHttpStatus(url, status, { said: words || redirectTo(headers.get("location")), wanted, hint });
  }
  const what = isOpaque
    ? "responded with a redirect, which is not followed"
    : `responded with ${type || "no content type"} instead of ${wanted}`;
  return new CallFailure("garbled", `${url} ${what}; ${hint}`);
}
