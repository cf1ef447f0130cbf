import type { CallFailure } from "../call-failure.ts";
import { notHttp2Hint } from "../error-causes.ts";
import { byHttpStatus, redirectTo } from "../grpc/status.ts";

/**
 * Why there is no HTTP/2, where the first bytes that came are an answer in HTTP/1: web servers and load balancers give one to what they do
 * not understand. Its status counts as any other of HTTP's.
 */
export function http1Failure(url: string, bytes: Uint8Array): CallFailure | undefined {
  // "HTTP": no frame of HTTP/2 is so long.
  if (bytes[0] !== 0x48 || bytes[1] !== 0x54) {
    return undefined;
  }
  const [head = ""] = new TextDecoder().decode(bytes).split("\r\n\r\n", 1);
  const [, status] = /^HTTP\/1\.\d (\d{3})/.exec(head) ?? [];
  const [, location] = /^location: *(\S+)/im.exec(head) ?? [];
  const said = ["in HTTP/1", redirectTo(location)].filter(Boolean).join(", ");
  return status ? byHttpStatus(url, Number(status), { said, hint: notHttp2Hint(url) }) : undefined;
}
