import { fieldSize, type HeaderField } from "./field.ts";

/** An HPACK dynamic table: fields that later blocks can reference by index, newest first (RFC 7541 §2.3.2). */
export interface DynamicTable {
  /** Total size of the entries (§4.1). Never exceeds `maxSize`. */
  readonly size: number;
  readonly maxSize: number;
  readonly length: number;
  /** Returns an entry. Index 0 is the newest. */
  get(index: number): HeaderField | undefined;
  /**
   * Inserts a field, evicting old entries (§4.4). Inserting a field that is larger than the table empties the table,
   * and is not an error.
   */
  insert(field: HeaderField): void;
  /** Sets the maximum size, evicting entries that no longer fit (§4.3). */
  resize(maxSize: number): void;
}

/** A read-only view of a table. */
export type DynamicTableView = Readonly<Pick<DynamicTable, "size" | "maxSize" | "length" | "get">>;

/** The initial table size (RFC 9113 §6.5.2). */
export const defaultTableSize = 4_096;

export function createDynamicTable(maxSize: number): DynamicTable {
  // Entries are stored oldest first, so that an insertion does not move existing entries.
  const entries: HeaderField[] = [];
  let size = 0;
  let limit = maxSize;

  function evict(target: number): void {
    while (size > target) {
      const oldest = entries.shift() as HeaderField;
      size -= fieldSize(oldest.name, oldest.value);
    }
  }

  return {
    get size() {
      return size;
    },
    get maxSize() {
      return limit;
    },
    get length() {
      return entries.length;
    },
    get: (index) => entries[entries.length - 1 - index],
    insert(field) {
      const needed = fieldSize(field.name, field.value);
      evict(Math.max(limit - needed, 0));
      if (needed <= limit) {
        entries.push(field);
        size += needed;
      }
    },
    resize(maxSize) {
      limit = maxSize;
      evict(limit);
    },
  };
}
