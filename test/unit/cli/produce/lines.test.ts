import { Readable } from "node:stream";
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { type Line, type LineOptions, splitLines } from "../../../../src/cli/produce/lines.ts";
import { check } from "../../../support/property.ts";

async function* stream(chunks: readonly Uint8Array[]): AsyncGenerator<Uint8Array> {
  yield* chunks;
}

/** Returns the lines as Latin-1 strings, so that decoding loses no bytes. */
async function linesOf(chunks: AsyncIterable<Uint8Array>, options?: LineOptions): Promise<string[]> {
  const all: string[] = [];
  for await (const group of splitLines(chunks, options)) {
    all.push(...group.map(({ data }) => Buffer.from(data).toString("latin1")));
  }
  return all;
}

const bytes = (text: string) => Uint8Array.from(Buffer.from(text, "latin1"));
const ofText = (text: string) => linesOf(stream([bytes(text)]));

describe("lines", () => {
  test.each<[string, string[]]>([
    ["", []],
    ["\n", [""]],
    ["\n\n", ["", ""]],
    ["a", ["a"]],
    ["a\n", ["a"]],
    ["a\nb", ["a", "b"]],
    ["a\n\nb\n", ["a", "", "b"]],
    ["a\r\nb\r\n", ["a", "b"]],
    ["\r\n\r\n", ["", ""]],
    ["a\rb\n", ["a\rb"]],
    ["a\r\r\n", ["a\r"]],
    [" a \n\tb\n", [" a ", "\tb"]],
    ["\0\n", ["\0"]],
    ["\u2028\x85\x0b\x0c\n", ["(\x85\x0b\x0c"]],
  ])("splits %j into lines", async (text, expected) => {
    expect(await ofText(text)).toEqual(expected);
  });

  test("splits on any mix of CR, LF and CRLF with mixedEndings, regardless of chunk boundaries", async () => {
    const input = bytes("a\rb\nc\r\n\r\r\n\n\rd\r");
    for (let i = 0; i <= input.length; i++) {
      for (let j = i; j <= input.length; j++) {
        const chunks = [input.subarray(0, i), input.subarray(i, j), input.subarray(j)];
        expect(await linesOf(stream(chunks), { mixedEndings: true })).toEqual(["a", "b", "c", "", "", "", "", "d"]);
      }
    }
  });

  test("finds a CR at the end of a read after a line that reaches or exceeds the size limit", async () => {
    const chunks = ["abc\r", "\nabcd\r", "e\r"].map(bytes);
    expect(await linesOf(stream(chunks), { mixedEndings: true, maxBytes: 3 })).toEqual(["abc", "", "e"]);
  });

  test("preserves invalid UTF-8", async () => {
    const invalidUtf8 = Uint8Array.from([0xff, 0xfe, 0x80, 0x0a, 0xc3, 0x0a, 0xed, 0xa0, 0x80]);
    const found: number[][] = [];
    for await (const group of splitLines(stream([invalidUtf8]))) {
      found.push(...group.map(({ data }) => [...data]));
    }
    expect(found).toEqual([[0xff, 0xfe, 0x80], [0xc3], [0xed, 0xa0, 0x80]]);
  });

  // Once the input is known to use LF or CRLF, a lone CR does not end a line.
  test("keeps a trailing CR without an LF as part of the last line", async () => {
    expect(await ofText("a\nb\r")).toEqual(["a", "b\r"]);
  });

  test("returns the same lines regardless of chunk boundaries", async () => {
    const text = "first\r\n\nthird \xe9\xff\r\r\n\r\n\n\nlast";
    const input = bytes(text);
    const expected = await linesOf(stream([input]));
    expect(expected).toEqual(["first", "", "third \xe9\xff\r", "", "", "", "last"]);
    for (let i = 0; i <= input.length; i++) {
      for (let j = i; j <= input.length; j++) {
        const chunks = [input.subarray(0, i), input.subarray(i, j), input.subarray(j)];
        expect({ i, j, lines: await linesOf(stream(chunks)) }).toEqual({ i, j, lines: expected });
      }
    }
    expect(await linesOf(stream([...input].map((byte) => Uint8Array.of(byte))))).toEqual(expected);
  });

  test("matches a reference implementation for random input and chunk sizes", async () => {
    const texts = fc.string({ unit: fc.constantFrom("a", "\n", "\r", "\r\n", "\xff"), maxLength: 200, size: "max" });
    const property = fc.asyncProperty(
      texts,
      fc.array(fc.nat(19), { maxLength: 100, size: "max" }),
      async (text, chunkSizes) => {
        // Always end with an LF. An unterminated last line is tested above.
        const expected =
          text === ""
            ? []
            : `${text}\n`
                .split("\n")
                .slice(0, -1)
                .map((line) => line.replace(/\r$/, ""));
        const input = bytes(text === "" ? "" : `${text}\n`);
        const chunks: Uint8Array[] = [];
        for (let at = 0; at < input.length;) {
          const end = at + (chunkSizes[chunks.length] ?? 7);
          chunks.push(input.subarray(at, end));
          at = end;
        }
        expect(await linesOf(stream(chunks))).toEqual(expected);
      },
    );
    await check(property, 300);
  });

  test("handles a line of several megabytes", async () => {
    const chunks = Array.from({ length: 100 }, () => new Uint8Array(65_536).fill(120));
    const [line, ...rest] = await linesOf(stream(chunks));
    expect(line).toHaveLength(6_553_600);
    expect(rest).toEqual([]);
  });

  test.each([
    ["Uint8Array", (text: string) => Uint8Array.from(Buffer.from(text))],
    ["Buffer", (text: string) => Buffer.from(text)],
  ])("supports a source that reuses one %s for all chunks", async (_, toChunk) => {
    async function* reused(): AsyncGenerator<Uint8Array> {
      const buffer = toChunk("abc");
      yield buffer;
      buffer.set(Buffer.from("de\n"));
      yield buffer;
    }
    expect(await linesOf(reused())).toEqual(["abcde"]);
  });

  test("yields lines before the input ends", async () => {
    let ended = false;
    async function* endless(): AsyncGenerator<Uint8Array> {
      yield bytes("first\nsec");
      await new Promise(() => {});
      ended = true;
    }
    const first = await splitLines(endless()).next();
    expect(first.value?.map(({ data }: Line) => Buffer.from(data).toString())).toEqual(["first"]);
    expect(ended).toBe(false);
  });

  test("propagates a source error instead of treating it as the end of input", async () => {
    const failing = Readable.from(
      (async function* () {
        yield bytes("a\nb");
        throw new Error("disk gone");
      })(),
    );
    const found: string[] = [];
    const read = async () => {
      for await (const group of splitLines(failing)) {
        found.push(...group.map(({ data }) => Buffer.from(data).toString()));
      }
    };
    await expect(read()).rejects.toThrow("disk gone");
    expect(found).toEqual(["a"]);
  });
});
