import { prefixBytes } from "../broker-transport.ts";
import { CallFailure } from "../call-failure.ts";
import { failureFromGrpcStatus } from "../grpc/status.ts";

/**
 * Returns the failure that the trailer frame reports, or `undefined` on success. If there is no trailer, the status is
 * read from the headers.
 */
export function failureOf(url: string, header: Headers, trailer: Uint8Array | undefined): CallFailure | undefined {
  if (!trailer) {
    return failureFromGrpcStatus(url, header, header);
  }
  const text = decoder.decode(trailer.subarray(prefixBytes));
  return okTrailerPattern.test(text) ? undefined : failureFromGrpcStatus(url, header, parseTrailer(url, text));
}

const decoder = new TextDecoder();

/**
 * Matches the trailer that Envoy and other proxies send for a successful call without metadata. Used as a fast path.
 */
const okTrailerPattern = /^grpc-status: ?0\r\n$/;

/** Parses a trailer, skipping lines that are not fields. Throws a {@link CallFailure} for invalid HTTP fields. */
function parseTrailer(url: string, text: string): Headers {
  const trailer = new Headers();
  for (const line of text.split("\r\n")) {
    const colon = line.indexOf(":");
    if (colon > 0) {
      try {
        trailer.append(line.slice(0, colon).trim(), line.slice(colon + 1).trim());
      } catch (cause) {
        throw new CallFailure("garbled", `the response from ${url} has a malformed trailer`, { cause });
      }
    }
  }
  return trailer;
}
