/**
 * Why a block could not be decoded:
 *
 * - `"COMPRESSION_ERROR"`: the block is not valid HPACK. The encoder's and decoder's tables may now differ, so the
 *   connection must be closed (RFC 9113 §4.3).
 * - `"LIST_TOO_LARGE"`: the field list exceeds our limit (RFC 9113 §6.5.2). With a dynamic table of size 0, the rest
 *   of the block cannot change any state, so only the stream fails.
 */
export type HpackErrorCode = "COMPRESSION_ERROR" | "LIST_TOO_LARGE";

/** The only error that the decoder throws. */
export class HpackError extends Error {
  readonly code: HpackErrorCode;

  constructor(code: HpackErrorCode, message: string) {
    super(message);
    this.code = code;
  }
}

export function compressionError(message: string): HpackError {
  return new HpackError("COMPRESSION_ERROR", message);
}
