import { bunBuildHint } from "../../lib/bun-build-hint.ts";
import { CallFailure } from "../call-failure.ts";
import { isForbidden } from "../error-causes.ts";
import { plainWords } from "../error-words.ts";
import { byHttpStatus, redirectTo, unknownCoding } from "../grpc/status.ts";

// Runtimes differ in what they tell of a fetch that failed: Node and edge-runtime give a code along the causes, Bun one on the error, Deno
// words, and browsers nothing at all, since a page is not to find out about hosts that do not let it in. Nor does workerd.

const unreachable =
  /ECONNREFUSED|ENOTFOUND|EAI_[A-Z]+|EHOSTUNREACH|ENETUNREACH|connect ETIMEDOUT|CONNECT_TIMEOUT|Unable to connect|client error \(Connect\)|bad port|are blocked/;
const untrusted =
  /certificate|SELF_SIGNED|UNABLE_TO_VERIFY|\bCERT_|ERR_TLS_|WRONG_VERSION_NUMBER|wrong version number|\balert\b|TLS handshake|corrupt message/i;
const notHttp = /not match the HTTP|HPE_|invalid HTTP version|Malformed_HTTP_Response/i;

const wantsProxy = `fetch wants an Envoy with gRPC-Web in front of the brokers, which themselves speak HTTP/2 only (examples/edge/envoy.yaml)${bunBuildHint}`;
/** What a page knows itself, where there is one. */
const page = globalThis as { location?: { origin: string; protocol: string }; navigator?: { onLine?: boolean } };
const isOffline = () => page.navigator?.onLine === false;

/** What it may be where nothing is told, for people who can change it. */
function mayBe(url: string): string {
  const { location } = page;
  const isSecure = url.startsWith("https:");
  const possible = [
    "it may be away",
    "be no Envoy with gRPC-Web (examples/edge/envoy.yaml)",
    ...(location ? [`not have ${location.origin} among the origins that its CORS settings let in`] : []),
    ...(isSecure ? ["have a certificate that is not trusted here"] : []),
    ...(!isSecure && location?.protocol === "https:" ? ["be http, which a page that came by https may not call"] : []),
  ];
  const list = `${possible.slice(0, -1).join(", ")}, or ${possible.at(-1)}`;
  return location
    ? `browsers do not tell why: ${list}; the browser's console says more`
    : `this runtime does not tell why: ${list}`;
}

/** What `fetch` rejected with, when it was not told to. `answered`: whether the URL ever answered. */
export function fetchFailure(reason: unknown, url: string, answered: boolean): CallFailure {
  const told = plainWords(reason);
  const failure = (kind: CallFailure["kind"], words: string) => new CallFailure(kind, words, { cause: reason });
  // Names may hold any of the words.
  const plain = told.replaceAll(new URL(url).hostname, "");
  if (isForbidden(plain)) {
    return failure("forbidden", `cannot connect to ${url}: ${told}`);
  }
  if (untrusted.test(plain)) {
    return failure("untrusted", `TLS with ${url} failed: ${told}`);
  }
  if (unreachable.test(plain)) {
    return failure("unreachable", `cannot connect to ${url}: ${told}`);
  }
  if (notHttp.test(plain)) {
    return failure("garbled", `${url} does not speak HTTP/1.1 (${told}); ${wantsProxy}`);
  }
  const { cause, code } = reason as { cause?: unknown; code?: unknown };
  const isTold = cause !== undefined || code !== undefined;
  if (!isTold && isOffline()) {
    return failure(answered ? "lost" : "silent", `${url} cannot be reached: this device is offline (${told})`);
  }
  return answered
    ? failure("lost", `the connection to ${url} was lost: ${told}`)
    : failure("silent", `${url} gave no answer (${told}); ${isTold ? wantsProxy : mayBe(url)}`);
}

/** What the rest of an answer was not read for. */
export function brokenOff(reason: unknown, url: string): CallFailure {
  return new CallFailure("lost", `the answer of ${url} was broken off: ${plainWords(reason)}`, { cause: reason });
}

/** Why an answer is none in gRPC-Web, where it is not. `words`: what it says in plain text. */
export function notGrpcWeb(url: string, response: Response, words: string): CallFailure | undefined {
  const { status, headers } = response;
  const type = headers.get("content-type") ?? "";
  const isWeb = /^application\/grpc-web(\+proto(buf)?)? *(;|$)/i.test(type);
  if (isWeb && (response.ok || headers.has("grpc-status"))) {
    return unknownCoding(url, headers.get("grpc-encoding"));
  }
  const wanted = "gRPC-Web";
  const hint = "is it an Envoy with the grpc_web filter (examples/edge/envoy.yaml)?";
  const isOpaque = response.type === "opaqueredirect";
  if (!response.ok && !isOpaque) {
    return byHttpStatus(url, status, { said: words || redirectTo(headers.get("location")), wanted, hint });
  }
  const what = isOpaque
    ? "leads elsewhere (a redirect), which is not followed"
    : `answered in ${type || "no content type"} instead of ${wanted}`;
  return new CallFailure("garbled", `${url} ${what}; ${hint}`);
}
