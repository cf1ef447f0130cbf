/**
 * A flat list of alternating header names and values, which is the cheapest form to build and iterate. Each character
 * is one octet (latin1), so string lengths equal lengths in octets.
 */
export type FieldList = readonly string[];

/** An entry of the static or dynamic table. */
export interface HeaderField {
  readonly name: string;
  readonly value: string;
}

/**
 * Returns the size of a field in a dynamic table (RFC 7541 §4.1) or a field list (RFC 9113 §6.5.2): its length without
 * Huffman coding, plus 32 octets of overhead.
 */
export function fieldSize(name: string, value: string): number {
  return name.length + value.length + 32;
}

/**
 * Throws a `TypeError` if a name is not a lowercase token (RFC 9113 §8.2.1; pseudo-header fields start with a colon),
 * or if a character does not fit in one octet.
 */
export function checkFields(fields: FieldList): void {
  if (fields.length % 2 !== 0) {
    throw new TypeError("header field has no value");
  }
  for (let i = 0; i < fields.length; i += 2) {
    const name = fields[i] as string;
    if (!/^:?[!#$%&'*+\-.^_`|~0-9a-z]+$/.test(name)) {
      throw new TypeError(`invalid header name ${JSON.stringify(name)}`);
    }
    const value = fields[i + 1] as string;
    for (let j = 0; j < value.length; j++) {
      if (value.charCodeAt(j) > 0xff) {
        throw new TypeError(`the value of header ${name} contains a character above U+00FF`);
      }
    }
  }
}
