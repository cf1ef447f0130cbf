import type { Random } from "../../../support/random.ts";

/** Header names that the tests configure the encoder to index. */
export const indexedNames: ReadonlySet<string> = new Set([":path", "te", "x-repeats", "x-also", "content-type"]);

const names = [
  ...[":path", "te", "x-repeats", "x-also", "content-type", "authorization", "accept-encoding", "grpc-timeout"],
  ...["x-varies", "a", "x-a-long-name-that-takes-its-time-bin"],
];
const values = ["", "/", "trailers", "application/grpc", "gzip, deflate", "/danube.ProducerService/SendMessage", "1S"];

/** Returns a value without the bytes that RFC 9113 §8.2.1 forbids, because nghttp2 drops such fields. */
export function randomValue(random: Random): string {
  if (random.below(3) > 0) {
    return random.pick(values);
  }
  const [from, to] = random.pick([
    [0x21, 0x7e],
    [0x61, 0x7a],
    [0x80, 0xff],
  ] as const);
  const length = random.pick([1, 10, 100, 500]);
  return String.fromCharCode(...Array.from({ length: random.below(length) }, () => from + random.below(to - from + 1)));
}

export function randomList(random: Random, maxLength = 10): string[] {
  return Array.from({ length: random.below(maxLength + 1) }, () => [random.pick(names), randomValue(random)]).flat();
}
