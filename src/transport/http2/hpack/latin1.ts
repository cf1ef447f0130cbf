/**
 * Decodes the bytes between `start` and `end` as ISO 8859-1. `TextDecoder` is not used, because its "latin1" encoding
 * is actually windows-1252.
 */
export function latin1(bytes: Uint8Array, start: number, end: number): string {
  let text = "";
  // Decode in chunks, because engines limit the number of function arguments.
  for (let at = start; at < end; at += 1024) {
    text += String.fromCharCode.apply(null, bytes.subarray(at, Math.min(at + 1024, end)) as unknown as number[]);
  }
  return text;
}
