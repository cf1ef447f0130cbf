// Variations of broker error messages that future versions might return.

/** Returns variations in case and surrounding text, which the error table must still recognize. */
export function spellings(message: string): string[] {
  return [
    message,
    message.toUpperCase(),
    message.toLowerCase(),
    `broker 10.0.0.1: ${message}`,
    `${message} (request 17, see the log)`,
  ];
}

/** Returns garbled variations. The error table may misclassify these, but the call must still settle. */
export function rewordings(message: string): string[] {
  const all = message.split(/\s+/);
  return [
    [...all].reverse().join(" "),
    all.filter((_, i) => i % 2 === 0).join(" "),
    message.replaceAll(/[aeiou]/gi, "e"),
    message.slice(Math.ceil(message.length / 2)),
    "",
  ];
}

/** Replaces each `…` placeholder with a sample value. */
export function filled(message: string): string {
  return message.replaceAll("…", "something");
}

/** Returns a seeded generator of numbers in [0, 1). */
export function randomFrom(seed: number): () => number {
  let state = seed;
  return () => {
    state = (state + 0x6d2b79f5) | 0;
    let mixed = Math.imul(state ^ (state >>> 15), 1 | state);
    mixed = (mixed + Math.imul(mixed ^ (mixed >>> 7), 61 | mixed)) ^ mixed;
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 2 ** 32;
  };
}
