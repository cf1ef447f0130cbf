import { prefixBytes } from "../broker-transport.ts";
import { CallFailure } from "../call-failure.ts";
import { failureByStatus } from "../grpc/status.ts";

/** What an answer failed with, if it did, by the frame of its trailers, or by its header where there is none. */
export function failureOf(url: string, header: Headers, trailer: Uint8Array | undefined): CallFailure | undefined {
  if (!trailer) {
    return failureByStatus(url, header, header);
  }
  const text = decoder.decode(trailer.subarray(prefixBytes));
  return isOk.test(text) ? undefined : failureByStatus(url, header, trailerOf(url, text));
}

const decoder = new TextDecoder();

/** As Envoy writes it, and others do, where there is nothing else to say. */
const isOk = /^grpc-status: ?0\r\n$/;

/** Its lines are fields; what is none is left out. Throws {@link CallFailure} for fields that HTTP could not have. */
function trailerOf(url: string, text: string): Headers {
  const trailer = new Headers();
  for (const line of text.split("\r\n")) {
    const colon = line.indexOf(":");
    if (colon > 0) {
      try {
        trailer.append(line.slice(0, colon).trim(), line.slice(colon + 1).trim());
      } catch (cause) {
        throw new CallFailure("garbled", `the trailer of ${url}'s answer is none`, { cause });
      }
    }
  }
  return trailer;
}
