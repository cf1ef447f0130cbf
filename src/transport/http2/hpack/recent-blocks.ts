import type { FieldList } from "./field.ts";

/**
 * A cache of recently decoded blocks. A block that does not use the dynamic table always decodes to the same fields,
 * and a server sends the same two blocks for every successful call.
 */
export interface RecentBlocks {
  find(bytes: Uint8Array, start: number, end: number): FieldList | undefined;
  add(bytes: Uint8Array, start: number, end: number, fields: FieldList): void;
  clear(): void;
}

interface Block {
  readonly bytes: Uint8Array;
  readonly fields: FieldList;
}

const maxBlocks = 4;
// Maximum size of a cached block. Longer blocks usually contain values that do not repeat.
const maxBlockBytes = 512;

export function createRecentBlocks(): RecentBlocks {
  // A new block is added at the end, and moves up one position on each cache hit until it is among the first two.
  // Blocks that occur only once therefore evict only each other.
  const blocks: Block[] = [];

  return {
    find(bytes, start, end) {
      for (let i = 0; i < blocks.length; i++) {
        const block = blocks[i] as Block;
        if (equal(block.bytes, bytes, start, end)) {
          if (i > 1) {
            blocks[i] = blocks[i - 1] as Block;
            blocks[i - 1] = block;
          }
          return block.fields;
        }
      }
      return undefined;
    },
    add(bytes, start, end, fields) {
      if (end - start <= maxBlockBytes) {
        // Copy, so that the cache does not retain the whole socket chunk.
        const block = { bytes: new Uint8Array(bytes.subarray(start, end)), fields };
        blocks[Math.min(blocks.length, maxBlocks - 1)] = block;
      }
    },
    clear() {
      blocks.length = 0;
    },
  };
}

function equal(block: Uint8Array, bytes: Uint8Array, start: number, end: number): boolean {
  if (block.length !== end - start) {
    return false;
  }
  for (let i = 0; i < block.length; i++) {
    if (block[i] !== bytes[start + i]) {
      return false;
    }
  }
  return true;
}
