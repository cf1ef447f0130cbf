import { createDynamicTable, type DynamicTableView, defaultTableSize } from "./dynamic-table.ts";
import { type FieldList, fieldSize, type HeaderField } from "./field.ts";
import { compressionError, HpackError } from "./hpack-error.ts";
import { type Cursor, readInteger } from "./integers.ts";
import { createRecentBlocks } from "./recent-blocks.ts";
import { fieldAt, firstDynamicIndex } from "./static-table.ts";
import { readString } from "./strings.ts";

/** Decodes the field blocks of one connection, in arrival order (RFC 7541 §3). */
export interface Decoder {
  /**
   * Returns the fields of the block in `bytes` from `start` to `end`, in order. Identical blocks may return the same
   * array, which must not be modified. Throws only {@link HpackError}.
   */
  decode(bytes: Uint8Array, start?: number, end?: number): FieldList;
  readonly table: DynamicTableView;
}

export interface DecoderOptions {
  /** The SETTINGS_HEADER_TABLE_SIZE that was advertised to the peer. */
  maxTableSize: number;
  /** Maximum size of a field list, counting the octets of each field plus 32 (RFC 9113 §6.5.2). */
  maxListSize: number;
}

// Bit patterns in the first octet of a field, which identify its representation (RFC 7541 §6).
const indexed = 0x80;
const incrementalIndexing = 0x40;
const sizeUpdate = 0x20;

export function createDecoder({ maxTableSize, maxListSize }: DecoderOptions): Decoder {
  // §4.2: until the peer sends a size update, the table has the default size or our lower limit, since a server
  // receives our SETTINGS before our first request. A peer that never uses its table does not have to send an update
  // (RFC 9113 §4.3.1 requires one only for a non-empty table), so none is required here.
  const table = createDynamicTable(Math.min(maxTableSize, defaultTableSize));
  const recent = createRecentBlocks();
  let failure: HpackError | undefined;
  // Whether the current block neither reads nor modifies the dynamic table.
  let alone = true;

  function decodeBlock(cursor: Cursor): string[] {
    const fields: string[] = [];
    const { bytes, end } = cursor;
    let size = 0;
    while (cursor.at < end) {
      const first = bytes[cursor.at] as number;
      if (first >= indexed) {
        // §6.1: an indexed field.
        const { name, value } = entry(readInteger(cursor, 7));
        size = grow(size, name, value);
        fields.push(name, value);
      } else if (first >= sizeUpdate && first < incrementalIndexing) {
        if (fields.length > 0) {
          throw compressionError("HPACK table size update after a header field");
        }
        updateSize(readInteger(cursor, 5));
      } else {
        // §6.2: a literal. "Without indexing" and "never indexed" are equivalent here, because we do not forward
        // fields.
        const indexing = first >= incrementalIndexing;
        const nameIndex = readInteger(cursor, indexing ? 6 : 4);
        const left = maxListSize - size - 32;
        const name = nameIndex === 0 ? readString(cursor, left) : entry(nameIndex).name;
        const value = readString(cursor, left - name.length);
        size = grow(size, name, value);
        fields.push(name, value);
        if (indexing) {
          alone &&= table.maxSize === 0;
          table.insert({ name, value });
        }
      }
    }
    return fields;
  }

  function grow(size: number, name: string, value: string): number {
    const grown = size + fieldSize(name, value);
    if (grown > maxListSize) {
      throw new HpackError("LIST_TOO_LARGE", `header list exceeds the limit of ${maxListSize} bytes`);
    }
    return grown;
  }

  function entry(index: number): HeaderField {
    alone &&= index < firstDynamicIndex;
    const found = fieldAt(index, table);
    if (!found) {
      throw compressionError(`invalid HPACK index ${index}`);
    }
    return found;
  }

  /** Applies a dynamic table size update (§6.3). */
  function updateSize(maxSize: number): void {
    if (maxSize > maxTableSize) {
      throw compressionError(`HPACK table size ${maxSize} exceeds the limit of ${maxTableSize} bytes`);
    }
    alone = false;
    recent.clear();
    table.resize(maxSize);
  }

  return {
    table,
    decode(bytes, start = 0, end = bytes.length) {
      if (failure) {
        throw failure;
      }
      const known = recent.find(bytes, start, end);
      if (known) {
        return known;
      }
      alone = true;
      try {
        const fields = decodeBlock({ bytes, at: start, end });
        if (alone) {
          recent.add(bytes, start, end, fields);
        }
        return fields;
      } catch (error) {
        // The insertions from the rest of the block are missing, so later references to older entries would be misread.
        // If the table was empty, such references fail instead.
        const empty = table.length === 0 && (error as HpackError).code === "LIST_TOO_LARGE";
        if (table.maxSize > 0 && !empty) {
          failure = error as HpackError;
        }
        throw error;
      }
    },
  };
}
