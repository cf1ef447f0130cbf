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
   * Decodes the block between the offsets `start` and `end` in `bytes`, and returns its fields in order. May return the
   * same array for identical blocks, so the result must not be modified. Throws only {@link HpackError}.
   */
  decode(bytes: Uint8Array, start?: number, end?: number): FieldList;
  readonly table: DynamicTableView;
}

export interface DecoderOptions {
  /** The SETTINGS_HEADER_TABLE_SIZE that was advertised to the peer. */
  maxTableSize: number;
  /** Maximum size of a field list. Each field counts as its length plus 32 octets (RFC 9113 §6.5.2). */
  maxListSize: number;
}

// Bit patterns in the first octet of a field, which identify its representation (RFC 7541 §6).
const indexed = 0x80;
const incrementalIndexing = 0x40;
const sizeUpdate = 0x20;

export function createDecoder({ maxTableSize, maxListSize }: DecoderOptions): Decoder {
  // §4.2: until the peer sends a size update, the table size is the smaller of the default size and our limit. Our
  // limit applies from the start, because a server receives our SETTINGS before our first request. The peer does not
  // have to send a size update, because RFC 9113 §4.3.1 requires one only if the table is not empty.
  const table = createDynamicTable(Math.min(maxTableSize, defaultTableSize));
  const recent = createRecentBlocks();
  let failure: HpackError | undefined;
  // Whether the current block neither reads nor modifies the dynamic table.
  let isCacheable = true;

  function decodeBlock(cursor: Cursor): string[] {
    const fields: string[] = [];
    const { bytes, end } = cursor;
    let size = 0;
    while (cursor.offset < end) {
      const first = bytes[cursor.offset] as number;
      if (first >= indexed) {
        // §6.1: an indexed field.
        const { name, value } = getEntry(readInteger(cursor, 7));
        size = addFieldSize(size, name, value);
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
        const remaining = maxListSize - size - 32;
        const name = nameIndex === 0 ? readString(cursor, remaining) : getEntry(nameIndex).name;
        const value = readString(cursor, remaining - name.length);
        size = addFieldSize(size, name, value);
        fields.push(name, value);
        if (indexing) {
          isCacheable &&= table.maxSize === 0;
          table.insert({ name, value });
        }
      }
    }
    return fields;
  }

  function addFieldSize(size: number, name: string, value: string): number {
    const newSize = size + fieldSize(name, value);
    if (newSize > maxListSize) {
      throw new HpackError("LIST_TOO_LARGE", `header list exceeds the limit of ${maxListSize} bytes`);
    }
    return newSize;
  }

  function getEntry(index: number): HeaderField {
    isCacheable &&= index < firstDynamicIndex;
    const field = fieldAt(index, table);
    if (!field) {
      throw compressionError(`invalid HPACK index ${index}`);
    }
    return field;
  }

  /** Applies a dynamic table size update (§6.3). */
  function updateSize(maxSize: number): void {
    if (maxSize > maxTableSize) {
      throw compressionError(`HPACK table size ${maxSize} exceeds the limit of ${maxTableSize} bytes`);
    }
    isCacheable = false;
    recent.clear();
    table.resize(maxSize);
  }

  return {
    table,
    decode(bytes, start = 0, end = bytes.length) {
      if (failure) {
        throw failure;
      }
      const cached = recent.find(bytes, start, end);
      if (cached) {
        return cached;
      }
      isCacheable = true;
      try {
        const fields = decodeBlock({ bytes, offset: start, end });
        if (isCacheable) {
          recent.add(bytes, start, end, fields);
        }
        return fields;
      } catch (error) {
        // The rest of the block was not decoded, so its table insertions are missing and later indexes would resolve to
        // the wrong entries. The decoder stays usable if the table was empty, because such indexes then fail instead.
        const isRecoverable = table.length === 0 && (error as HpackError).code === "LIST_TOO_LARGE";
        if (table.maxSize > 0 && !isRecoverable) {
          failure = error as HpackError;
        }
        throw error;
      }
    },
  };
}
