import { setNewest } from "../lib/bounded-map.ts";

/** Numbers of messages, by the session that counted them. */
export interface SequenceSet {
  has(session: string, sequence: number): boolean;
  add(session: string, sequence: number): void;
}

/** A session's numbers come close together, so that a bit for each in blocks of so many is little. */
const blockLength = 1_024;
const wordBits = 32;
const wordShift = 5;

/** Remembers the numbers of the last `maxBlocks` blocks that were looked at: each holds 1,024 of a session, in 128 bytes. */
export function createSequenceSet(maxBlocks: number): SequenceSet {
  // The one that was used last is the last.
  const blocks = new Map<string, Uint32Array>();

  function use(session: string, sequence: number): Uint32Array | undefined {
    const key = `${session} ${Math.floor(sequence / blockLength)}`;
    const block = blocks.get(key);
    if (block) {
      blocks.delete(key);
      blocks.set(key, block);
    }
    return block;
  }

  function create(session: string, sequence: number): Uint32Array {
    const block = new Uint32Array(blockLength / wordBits);
    setNewest(blocks, `${session} ${Math.floor(sequence / blockLength)}`, block, maxBlocks);
    return block;
  }

  return {
    has(session, sequence) {
      const word = use(session, sequence)?.[(sequence % blockLength) >>> wordShift] ?? 0;
      return (word & (1 << (sequence % wordBits))) !== 0;
    },
    add(session, sequence) {
      const block = use(session, sequence) ?? create(session, sequence);
      const index = (sequence % blockLength) >>> wordShift;
      block[index] = (block[index] as number) | (1 << (sequence % wordBits));
    },
  };
}
