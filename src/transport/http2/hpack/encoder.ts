import { type DynamicTableView, defaultTableSize } from "./dynamic-table.ts";
import { checkFields, type FieldList } from "./field.ts";
import { maxIntegerLength, writeInteger } from "./integers.ts";
import { createPeerTable, type TableState } from "./peer-table.ts";
import { maxStringLength, writeString } from "./strings.ts";

/**
 * Encodes the field blocks of one connection. Blocks update the peer's table, so every block must be sent, in the order
 * in which it was encoded. Returned arrays must not be modified.
 */
export interface Encoder {
  /** Encodes `fields` in order. Throws a `TypeError` for invalid fields, without changing any state. */
  encode(fields: FieldList): Uint8Array;
  /**
   * Encodes the prepared fields, followed by the fields in `rest`. Reuses the cached encoding of the prepared fields if
   * it is still valid.
   */
  encodePrepared(prepared: PreparedFields, rest?: FieldList): Uint8Array;
  /** Applies the peer's SETTINGS_HEADER_TABLE_SIZE. Later blocks must be sent after the SETTINGS acknowledgement. */
  setMaxTableSize(size: number): void;
  readonly table: DynamicTableView;
}

export interface EncoderOptions {
  /** Maximum table size to use, even if the peer allows more. */
  maxTableSize?: number;
  /**
   * Names of the fields to add to the peer's table, because their values repeat. Prepared fields are added even if they
   * are not listed.
   */
  indexed?: ReadonlySet<string>;
  /** Names of sensitive fields, which intermediaries must not index either (RFC 7541 §7.1.3). */
  neverIndexed?: ReadonlySet<string>;
}

const defaultIndexed: ReadonlySet<string> = new Set([":path", ":authority", "content-type", "te", "user-agent"]);
const defaultNeverIndexed: ReadonlySet<string> = new Set(["authorization", "proxy-authorization", "cookie"]);

/**
 * Leading fields that many blocks have in common, such as the headers of an RPC method. Several connections can share
 * the same fields, but the cached encoding is valid only for the connection that produced it.
 */
export interface PreparedFields {
  readonly fields: FieldList;
  /** The cached encoding, and the table state for which it is valid. For use by encoders only. */
  encoded?: { readonly octets: Uint8Array; readonly state: TableState };
}

/** Validates fields and wraps them so that their encoding can be cached. Throws a `TypeError` for invalid fields. */
export function prepareFields(fields: FieldList): PreparedFields {
  checkFields(fields);
  return { fields };
}

export function createEncoder(options: EncoderOptions = {}): Encoder {
  const { maxTableSize = defaultTableSize, indexed = defaultIndexed, neverIndexed = defaultNeverIndexed } = options;
  const table = createPeerTable(maxTableSize);
  let out = new Uint8Array(256);
  let offset = 0;

  /** Starts a block of at most `maxLength` octets. */
  function begin(maxLength: number): void {
    if (out.length < maxLength) {
      out = new Uint8Array(2 * maxLength);
    }
    offset = 0;
  }

  /** Writes the pending dynamic table size updates (RFC 7541 §6.3). */
  function writeSizeUpdates(): void {
    for (const size of table.takeSizeUpdates()) {
      offset = writeInteger(out, offset, 0x20, 5, size);
    }
  }

  function writeFields(fields: FieldList, indexAll: boolean): void {
    for (let i = 0; i < fields.length; i += 2) {
      const name = fields[i] as string;
      writeField(name, fields[i + 1] as string, indexAll || indexed.has(name));
    }
  }

  function writeField(name: string, value: string, isIndexable: boolean): void {
    const isSecret = neverIndexed.has(name);
    const { index, nameIndex } = table.find(name, value, isIndexable && !isSecret);
    if (isSecret) {
      writeLiteral(0x10, 4, nameIndex, name, value); // §6.2.3
    } else if (index !== 0) {
      offset = writeInteger(out, offset, 0x80, 7, index); // §6.1
    } else if (isIndexable && table.insert(name, value)) {
      writeLiteral(0x40, 6, nameIndex, name, value); // §6.2.1
    } else {
      writeLiteral(0x00, 4, nameIndex, name, value); // §6.2.2
    }
  }

  function writeLiteral(pattern: number, prefixBits: number, nameIndex: number, name: string, value: string): void {
    offset = writeInteger(out, offset, pattern, prefixBits, nameIndex);
    if (nameIndex === 0) {
      offset = writeString(out, offset, name);
    }
    offset = writeString(out, offset, value);
  }

  function encodePrepared(prepared: PreparedFields, rest: FieldList = noFields): Uint8Array {
    checkFields(rest);
    const { fields, encoded } = prepared;
    const state = table.state();
    if (encoded?.state === state) {
      if (rest.length === 0) {
        return encoded.octets;
      }
      // No size update is pending, because a resize changes the state.
      begin(encoded.octets.length + maxLength(rest));
      out.set(encoded.octets);
      offset = encoded.octets.length;
    } else {
      begin(maxLength(fields) + maxLength(rest));
      writeSizeUpdates();
      const start = offset;
      writeFields(fields, true);
      // An encoding that inserts a field into the table cannot be reused. The next block references the field by index,
      // and that encoding can be cached.
      if (table.state() === state) {
        prepared.encoded = { octets: out.slice(start, offset), state };
      }
    }
    writeFields(rest, false);
    return out.slice(0, offset);
  }

  return {
    table: table.view,
    setMaxTableSize: table.setMaxSize,
    encode: (fields) => encodePrepared({ fields: noFields }, fields),
    encodePrepared,
  };
}

const noFields: FieldList = [];

/** Returns an upper bound for the encoded size of `fields`. */
function maxLength(fields: FieldList): number {
  let length = 2 * maxIntegerLength;
  for (let i = 0; i < fields.length; i += 2) {
    length += maxIntegerLength + maxStringLength(fields[i] as string) + maxStringLength(fields[i + 1] as string);
  }
  return length;
}
