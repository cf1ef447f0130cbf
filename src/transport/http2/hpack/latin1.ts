/** Decodes `bytes` from `start` to `end` as characters 0 to 0xff. TextDecoder's "latin1" is really windows-1252. */
export function latin1(bytes: Uint8Array, start: number, end: number): string {
  let text = "";
  // Decode in chunks, because engines limit the number of function arguments.
  for (let at = start; at < end; at += 1024) {
    text += String.fromCharCode.apply(null, bytes.subarray(at, Math.min(at + 1024, end)) as unknown as number[]);
  }
  return text;
}
