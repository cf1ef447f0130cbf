/**
 * Decodes the bytes between `start` and `end` as ISO 8859-1. `TextDecoder` is not used, because its "latin1" encoding
 * is actually windows-1252.
 */
export function decodeLatin1(bytes: Uint8Array, start: number, end: number): string {
  let text = "";
  // Decode in chunks, because engines limit the number of function arguments.
  for (let offset = start; offset < end; offset += 1024) {
    text += String.fromCharCode.apply(
      null,
      bytes.subarray(offset, Math.min(offset + 1024, end)) as unknown as number[],
    );
  }
  return text;
}
