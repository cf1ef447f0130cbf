import type { CallFailure } from "../call-failure.ts";
import { notHttp2Hint } from "../error-causes.ts";
import { describeRedirect, failureFromHttpStatus } from "../grpc/status.ts";

/**
 * Returns a failure if the first bytes received are an HTTP/1 response, which web servers and load balancers send when
 * they cannot parse the HTTP/2 preface. The status of that response is classified like any other HTTP status.
 */
export function http1Failure(url: string, bytes: Uint8Array): CallFailure | undefined {
  // Check for the first two letters of "HTTP". No valid HTTP/2 frame starts with these bytes, because its length would
  // exceed the maximum frame size.
  if (bytes[0] !== 0x48 || bytes[1] !== 0x54) {
    return undefined;
  }
  const [head = ""] = new TextDecoder().decode(bytes).split("\r\n\r\n", 1);
  const [, status] = /^HTTP\/1\.\d (\d{3})/.exec(head) ?? [];
  const [, location] = /^location: *(\S+)/im.exec(head) ?? [];
  const detail = ["over HTTP/1", describeRedirect(location)].filter(Boolean).join(", ");
  return status ? failureFromHttpStatus(url, Number(status), { detail, hint: notHttp2Hint(url) }) : undefined;
}
