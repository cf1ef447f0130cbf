import * as ErrorCode from "./error-code.ts";
import { ConnectionError, StreamError } from "./failures.ts";
import type { HeaderFields } from "./fields.ts";
import { createDecoder } from "./hpack/decoder.ts";
import { defaultTableSize } from "./hpack/dynamic-table.ts";
import { HpackError } from "./hpack/hpack-error.ts";

/**
 * Creates the header block decoder of a connection. The decoder throws a {@link ConnectionError} or a
 * {@link StreamError} for an invalid block.
 */
export function createFieldsDecoder(): (bytes: Uint8Array, from: number, end: number) => HeaderFields {
  // We advertise a table size of 0, but some peers, such as Bun, ignore the setting and use the default size.
  const decoder = createDecoder({ maxTableSize: defaultTableSize, maxListSize: 1 << 16 });
  return (bytes, from, end) => {
    try {
      return decoder.decode(bytes, from, end);
    } catch (error) {
      // If the table is empty, an oversized block cannot affect other streams.
      const isStreamError =
        error instanceof HpackError && error.code === "LIST_TOO_LARGE" && decoder.table.length === 0;
      throw isStreamError
        ? new StreamError(ErrorCode.enhanceYourCalm, error.message)
        : new ConnectionError(ErrorCode.compressionError, (error as Error).message);
    }
  };
}
