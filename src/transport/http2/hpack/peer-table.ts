import { createDynamicTable, type DynamicTableView, defaultTableSize } from "./dynamic-table.ts";
import { fieldSize } from "./field.ts";
import { fieldAt, firstDynamicIndex } from "./static-table.ts";

/** The peer's dynamic table, as it will be after the peer has read all blocks written so far. */
export interface PeerTable {
  readonly view: DynamicTableView;
  /** Returns a token that changes whenever an insertion or eviction may have shifted the indexes. */
  state(): TableState;
  /**
   * Looks up a field. `index` is the entry that matches both the name and the value, and `nameIndex` is an entry that
   * matches the name. An index is 0 if there is no match. The dynamic table is searched only if `isIndexable` is true.
   */
  find(name: string, value: string, isIndexable: boolean): { index: number; nameIndex: number };
  /** Inserts a field if it fits in the table. Returns whether the field was inserted. */
  insert(name: string, value: string): boolean;
  setMaxSize(size: number): void;
  /** Returns and clears the size updates that must start the next block (RFC 7541 §4.2). */
  takeSizeUpdates(): number[];
}

/** An opaque token that uniquely identifies one state of one table. */
export type TableState = object;

/** Creates a model of the peer's table. `maxSize` is the maximum size to use, even if the peer allows more. */
export function createPeerTable(maxSize: number): PeerTable {
  const table = createDynamicTable(defaultTableSize);
  let state: TableState = {};
  // The smallest table size since the last block, if the size has changed.
  let smallestSize: number | undefined;

  function setMaxSize(size: number): void {
    const newSize = Math.min(size, maxSize);
    if (newSize !== table.maxSize) {
      smallestSize = Math.min(smallestSize ?? newSize, newSize);
      table.resize(newSize);
      state = {};
    }
  }
  setMaxSize(defaultTableSize);

  return {
    view: table,
    state: () => state,
    find(name, value, isIndexable) {
      let nameIndex = 0;
      const end = firstDynamicIndex + (isIndexable ? table.length : 0);
      for (let index = 1; index < end; index++) {
        const entry = fieldAt(index, table);
        if (entry?.name === name) {
          nameIndex ||= index;
          if (entry.value === value) {
            return { index, nameIndex };
          }
        }
      }
      return { index: 0, nameIndex };
    },
    insert(name, value) {
      // Never evict entries, because an eviction invalidates the cached blocks of all methods. That would happen on
      // every call if the fields in use exceeded the table size.
      if (table.size + fieldSize(name, value) > table.maxSize) {
        return false;
      }
      table.insert({ name, value });
      state = {};
      return true;
    },
    setMaxSize,
    takeSizeUpdates() {
      if (smallestSize === undefined) {
        return [];
      }
      // Sending the smallest size makes the peer evict the same entries as we did.
      const updates = smallestSize < table.maxSize ? [smallestSize, table.maxSize] : [table.maxSize];
      smallestSize = undefined;
      return updates;
    },
  };
}
