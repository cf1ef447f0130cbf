import { Code, ConnectError } from "@connectrpc/connect";
import { readUint32 } from "../../lib/bytes.ts";
import { prefixBytes } from "../../transport/broker-transport.ts";
import { type Exchange, headerOf } from "../http2/exchange.ts";

/** The default message size limit of tonic, which Danube does not raise. */
const maxMessageBytes = 4_194_304;

/** Decodes the single message of a request. Throws tonic's error if the message is missing or invalid. */
export function decodeRequest<T>(exchange: Exchange, decode: (bytes: Uint8Array) => T): T {
  const bytes = readMessageBytes(exchange);
  try {
    return decode(bytes);
  } catch (error) {
    throw new ConnectError(`failed to decode Protobuf message: ${(error as Error).message}`, Code.Internal);
  }
}

function readMessageBytes(exchange: Exchange): Uint8Array {
  const { body } = exchange;
  const encoding = headerOf(exchange, "grpc-encoding") ?? "identity";
  if (encoding !== "identity") {
    throw new ConnectError(`Content is compressed with \`${encoding}\` which isn't supported`, Code.Unimplemented);
  }
  if (body.length < prefixBytes) {
    throw new ConnectError("Missing request message.", Code.Internal);
  }
  if (body[0] !== 0) {
    const reason = "received message with compressed-flag but no grpc-encoding was specified";
    throw new ConnectError(`protocol error: ${reason}`, Code.Internal);
  }
  const length = readUint32(body, 1);
  if (length > maxMessageBytes) {
    throw new ConnectError(
      `Error, decoded message length too large: found ${length} bytes, the limit is: ${maxMessageBytes} bytes`,
      Code.OutOfRange,
    );
  }
  if (body.length < prefixBytes + length) {
    throw new ConnectError("Unexpected EOF decoding stream.", Code.Internal);
  }
  return body.subarray(prefixBytes, prefixBytes + length);
}
