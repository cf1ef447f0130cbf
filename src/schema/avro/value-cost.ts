import type avsc from "avsc";

// Weights for the budget of decoded values. A budget that charged all values equally would either reject long arrays of
// numbers and sparse records, which are cheap, or allow enough objects to exhaust memory.

/** The cost of a value that is allocated, such as a string or a record, relative to the cost of a number. */
export const allocationCost = 6;

/** The additional cost of bytes. A `Buffer` needs several times as much memory as a small record, even if it is empty. */
export const bufferCost = 13;

/** The additional cost of an array or a map that is not empty. Its first item reserves room for about 16 more. */
export const storageCost = 12;

const unallocatedTypes: readonly string[] = ["null", "boolean", "int", "abstract:long", "float", "double", "enum"];

/** The cost of decoding one value of a type, excluding the values that it contains. */
export function costOfType({ typeName }: avsc.Type): number {
  return unallocatedTypes.includes(typeName) ? 1 : allocationCost;
}

/** The cost of filling in a default. Objects are copied for each record, while strings are shared. */
export function costOfDefault(value: unknown): number {
  return typeof value === "object" && value !== null ? allocationCost : 1;
}
