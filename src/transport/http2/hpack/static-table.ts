import type { DynamicTableView } from "./dynamic-table.ts";
import type { HeaderField } from "./field.ts";

/** The entries of the HPACK static table (RFC 7541 Appendix A). HPACK indexes start at 1. */
const staticEntries: readonly (readonly [name: string, value?: string])[] = [
  [":authority"],
  [":method", "GET"],
  [":method", "POST"],
  [":path", "/"],
  [":path", "/index.html"],
  [":scheme", "http"],
  [":scheme", "https"],
  [":status", "200"],
  [":status", "204"],
  [":status", "206"],
  [":status", "304"],
  [":status", "400"],
  [":status", "404"],
  [":status", "500"],
  ["accept-charset"],
  ["accept-encoding", "gzip, deflate"],
  ["accept-language"],
  ["accept-ranges"],
  ["accept"],
  ["access-control-allow-origin"],
  ["age"],
  ["allow"],
  ["authorization"],
  ["cache-control"],
  ["content-disposition"],
  ["content-encoding"],
  ["content-language"],
  ["content-length"],
  ["content-location"],
  ["content-range"],
  ["content-type"],
  ["cookie"],
  ["date"],
  ["etag"],
  ["expect"],
  ["expires"],
  ["from"],
  ["host"],
  ["if-match"],
  ["if-modified-since"],
  ["if-none-match"],
  ["if-range"],
  ["if-unmodified-since"],
  ["last-modified"],
  ["link"],
  ["location"],
  ["max-forwards"],
  ["proxy-authenticate"],
  ["proxy-authorization"],
  ["range"],
  ["referer"],
  ["refresh"],
  ["retry-after"],
  ["server"],
  ["set-cookie"],
  ["strict-transport-security"],
  ["transfer-encoding"],
  ["user-agent"],
  ["vary"],
  ["via"],
  ["www-authenticate"],
];

const staticTable: readonly HeaderField[] = staticEntries.map(([name, value = ""]) => ({ name, value }));

/** The index of the first dynamic entry. Both tables share one index space (§2.3.3). */
export const firstDynamicIndex: number = staticTable.length + 1;

/** Returns the entry at `index` in the static table or in `dynamic`. */
export function fieldAt(index: number, dynamic: DynamicTableView): HeaderField | undefined {
  return index < firstDynamicIndex ? staticTable[index - 1] : dynamic.get(index - firstDynamicIndex);
}
