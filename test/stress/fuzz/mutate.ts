import { Buffer } from "node:buffer";
import type { Random } from "../../support/random.ts";

const maxBytes = 256 * 1024;

/** Extreme varints and lengths, and the syntax of the text formats. */
const tokens: readonly Uint8Array[] = [
  ...["00", "01", "7f", "80", "ff", "feffffff0f", "ffffffff0f", "feffffffffffffffff01", "7fffffff", "efbbbf"].map(
    (hex) => Buffer.from(hex, "hex"),
  ),
  ...[
    '"',
    '""',
    '\\"',
    "\\",
    ",",
    ";",
    "\t",
    "|",
    " ",
    "\n",
    "\r",
    "\r\n",
    "[",
    "]",
    "{",
    "}",
    ":",
    ".",
    "0",
    "9",
    "e",
    "-",
  ]
    .concat(["null", "1e999999", "12345678901234567890", '"__proto__"', '{"type":"array","items":"null"}'])
    .map((text) => Buffer.from(text)),
];

/** Applies a few random edits. Repeating a part makes inputs deep or long, which exposes superlinear time. */
export function mutate(seed: Uint8Array, random: Random): Uint8Array {
  let data = Buffer.from(seed);
  for (let edits = 1 + random.below(4); edits > 0; edits--) {
    const from = random.below(data.length + 1);
    const to = Math.min(data.length, from + random.below(12));
    const repeated = (part: Uint8Array) => Buffer.alloc(part.length && random.below(maxBytes), part);
    const replacement = random.pick<() => Uint8Array>([
      () => new Uint8Array(),
      () => Uint8Array.of(random.below(256)),
      () => random.pick(tokens),
      () => Buffer.concat([random.pick(tokens), data.subarray(from, to)]),
      () => Buffer.from(data.subarray(from, to).map((byte) => byte ^ (1 << random.below(8)))),
      () => (random.below(50) === 0 ? repeated(data.subarray(from, to)) : data.subarray(random.below(from + 1), to)),
      () => (random.below(50) === 0 ? repeated(random.pick(tokens)) : random.pick(tokens)),
    ])();
    const rest = random.below(20) === 0 ? new Uint8Array() : data.subarray(to);
    data = Buffer.concat([data.subarray(0, from), replacement, rest]).subarray(0, maxBytes);
  }
  return new Uint8Array(data);
}

/** Splits the bytes into at most eight chunks. */
export function split(data: Uint8Array, random: Random): Uint8Array[] {
  const cuts = Array.from({ length: random.below(8) }, () => random.below(data.length + 1)).sort((a, b) => a - b);
  return [0, ...cuts].map((from, i) => data.subarray(from, cuts[i]));
}
