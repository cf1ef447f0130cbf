import { describe, expect, test } from "vitest";
import type { Table } from "../../../../src/cli/produce/columns.ts";
import { parseKeyFrom } from "../../../../src/cli/produce/key-from.ts";
import { createKeyExtractor } from "../../../../src/cli/produce/keys.ts";
import { UsageError } from "../../../../src/cli/usage.ts";
import { thrown } from "../../../support/outcomes.ts";

const bytes = (text: string) => new TextEncoder().encode(text);
const key = (spec: string, line: string) => parseKeyFrom(spec)(bytes(line)).key;
const errorMessageFor = (spec: string, line: string | Uint8Array) =>
  (thrown(() => parseKeyFrom(spec)(typeof line === "string" ? bytes(line) : line)) as Error).message;

describe("json:PATH", () => {
  test.each<[string, string, string]>([
    ["id", '{"id":"a"}', "a"],
    ["user.id", '{"user":{"id":"a","name":"b"},"id":"c"}', "a"],
    ["items.1.id", '{"items":[{"id":"a"},{"id":"b"}]}', "b"],
    ["0", '["a"]', "a"],
    ["ok", '{"ok":true}', "true"],
    ["ok", '{"ok":false}', "false"],
    ["/log.level", '{"log.level":"info"}', "info"],
    ["/a~1b/~0c", '{"a/b":{"~c":"x"}}', "x"],
    ["/", '{"":"x"}', "x"],
    ["__proto__", '{"__proto__":"x"}', "x"],
    ["id", ' { "id" : "\\u00e9" } ', "é"],
    ["id", '\ufeff{"id":"a"}', "a"],
  ])("extracts %s from %s", (path, line, expected) => {
    expect(key(`json:${path}`, line)).toBe(expected);
  });

  test.each(["7", "-0", "1.0", "1e3", "12345678901234567890"])(
    "uses the number %s as the key without reformatting it",
    (number) => {
      expect(key("json:id", `{"id":${number}}`)).toBe(number);
    },
  );

  test.each<[string, string, string]>([
    ["id", "", "invalid JSON: the text ends at position 0; expected a value"],
    ["id", "plain text", "invalid JSON: expected a value at position 0"],
    ["id", "{}", "id not found"],
    ["user.id", '{"user":"x"}', "user.id not found"],
    ["user.id", '{"user.id":"x"}', "user.id not found"],
    ["toString", "{}", "toString not found"],
    ["length", "[1]", "length not found"],
    ["id", "null", "id not found"],
    ["id", '{"id":null}', "id is null"],
    ["id", '{"id":{"a":1}}', "id is an object"],
    ["id", '{"id":[]}', "id is an array"],
    ["id", '{"id":""}', "the key is empty"],
  ])("fails to extract %s from %s", (path, line, reason) => {
    expect(errorMessageFor(`json:${path}`, line)).toBe(`cannot extract key with json:${path}: ${reason}`);
  });
});

describe("csv:N", () => {
  test.each<[string, string, string]>([
    ["1", "a,b", "a"],
    ["2", "a,b", "b"],
    ["1", "a", "a"],
    ["2", 'x,"a, ""b"""', 'a, "b"'],
    ["3", '"x,y",,"z"', "z"],
    ["2", 'a"b,c"d', 'c"d'],
    ["2", "a, b ", " b "],
    ["2,;", 'a,"b";c', "c"],
    ["2,\\t", 'a\t"b"', "b"],
    ["2,::", 'a::"b::c"', "b::c"],
  ])("extracts csv:%s from %s", (column, line, expected) => {
    expect(key(`csv:${column}`, line)).toBe(expected);
  });

  test.each<[string, string, string]>([
    ["2", "a", "too few columns: found 1"],
    ["4", "a,b,", "too few columns: found 3"],
    ["3", "a,b,", "the key is empty"],
    ["1", "", "the key is empty"],
    ["1", '""', "the key is empty"],
  ])("fails to extract csv:%s from %s", (column, line, reason) => {
    expect(errorMessageFor(`csv:${column}`, line)).toBe(`cannot extract key with csv:${column}: ${reason}`);
  });

  test("fails to extract a key from a malformed record", () => {
    expect(errorMessageFor("csv:2", 'a,"b"c,d')).toContain("misplaced quote in column 2");
  });
});

describe("field:N", () => {
  test.each<[string, string, string]>([
    ["1", "a b", "a"],
    ["2", "  a \t b  ", "b"],
    ["3", '10.0.0.1 - "GET /"', '"GET'],
    ["2,\\t", 'a b\t"c d"\te', '"c d"'],
    ["2,\t", "a\tb", "b"],
    ["2,,", "a,b", "b"],
    ["2, | ", "a | b | c", "b"],
  ])("extracts field:%s from %j", (column, line, expected) => {
    expect(key(`field:${column}`, line)).toBe(expected);
  });

  test.each<[string, string, string]>([
    ["1", "", "too few columns: found 0"],
    ["1", "  ", "too few columns: found 0"],
    ["3", "a b", "too few columns: found 2"],
    ["2,\\t", "a\t\tb", "the key is empty"],
    ["2,\\t", "a b", "too few columns: found 1"],
  ])("fails to extract field:%s from %j", (column, line, reason) => {
    expect(errorMessageFor(`field:${column}`, line)).toBe(`cannot extract key with field:${column}: ${reason}`);
  });
});

describe("match:REGEX", () => {
  test.each<[string, string, string]>([
    ["user=(\\w+)", "at 7 user=anna id=(3)", "anna"],
    ["user=(\\w+) id=(\\d+)", "user=anna id=3", "anna"],
    ["[0-9a-f]{8}", "request 00c0ffee done", "00c0ffee"],
    ["(?:a|b)c", "xbc", "bc"],
    ["^(.)", "😀!", "😀"],
    [":(.*)", "a:b:c", "b:c"],
  ])("extracts the match of %s from %s", (pattern, line, expected) => {
    expect(key(`match:${pattern}`, line)).toBe(expected);
  });

  test("keeps no regular expression state between lines", () => {
    const find = parseKeyFrom("match:(\\d)");
    expect(["1", "a2", "3"].map((line) => find(bytes(line)).key)).toEqual(["1", "2", "3"]);
  });

  test.each<[string, string, string]>([
    ["user=(\\w+)", "nobody", "the line does not match"],
    ["a(b)?", "a", "the first capture group did not match"],
    ["a(b*)", "a", "the key is empty"],
  ])("fails to extract a match of %s from %s", (pattern, line, reason) => {
    expect(errorMessageFor(`match:${pattern}`, line)).toBe(`cannot extract key with match:${pattern}: ${reason}`);
  });
});

describe("invalid UTF-8", () => {
  const line = Uint8Array.from([...bytes("user=a "), 0xff, 0x20, ...bytes("b")]);

  test("allows invalid UTF-8 outside the key", () => {
    expect(parseKeyFrom("field:1")(line).key).toBe("user=a");
    expect(parseKeyFrom("match:user=(\\w)")(line).key).toBe("a");
  });

  test("rejects invalid UTF-8 in the key, because distinct keys could collide", () => {
    expect(errorMessageFor("field:2", line)).toBe("cannot extract key with field:2: the key is not valid UTF-8");
  });

  test("does not mistake a literal U+FFFD in the key for invalid UTF-8", () => {
    expect(key("field:1", "\ufffd")).toBe("\ufffd");
  });
});

test.each([
  "",
  "id",
  "xml:id",
  ":id",
  "constructor:x",
  "json:",
  "json:.",
  "json:a..b",
  "csv:",
  "csv:0",
  "csv:x",
  "csv:1,",
  "csv:1;",
  "field:-1",
  "field:1.5",
  "field:9999999",
  "match:",
  "match:(",
  "match:\\",
])("rejects --key-from %j as a usage error", (spec) => {
  const error = thrown(() => parseKeyFrom(spec));
  expect(error).toBeInstanceOf(UsageError);
  expect((error as Error).message).toContain("--key-from");
});

describe("--strip-key", () => {
  // Each ? is an invalid byte.
  test.each([
    ["field:1", "voilà-1 bad? end", "bad? end"],
    ["field:1", "a bad?? 💀 voilà", "bad?? 💀 voilà"],
    ["field:2", "a\u3000b c?", "a\u3000c?"],
    ["field:1,§", "a§b?", "b?"],
    ["field:1", "\ufeffa bad?", "bad?"],
    ["match:^(\\S+) ", "\ufeffa bad?", "bad?"],
    ["match:user=(\\S+) ", "user=Århus bad?", "bad?"],
    ["json:clé", '{"clé":1,"b":"?"}', '{"b":"?"}'],
  ])("%s removes only the key from %s, which has invalid UTF-8", (spec, line, expected) => {
    const corrupt = (text: string) => bytes(text).map((byte) => (byte === 0x3f ? 0xe9 : byte));
    expect([...parseKeyFrom(spec, {}, true)(corrupt(line)).data]).toEqual([...corrupt(expected)]);
  });

  test.each<[string, string, string]>([
    ["csv:1", 'k,"a, b",c', '"a, b",c'],
    ["csv:2", 'a,"k, l",c', "a,c"],
    ["csv:2", "a,k", "a"],
    ["csv:1", "k", ""],
    ["field:1", "k  a b", "a b"],
    ["field:2", "a k", "a"],
    ["field:2,|", "a|k| b ", "a| b "],
    ["match:^(\\w+): ", "k: a: b", "a: b"],
    ["json:id", '{"id": 1, "b": 1.0}', '{"b": 1.0}'],
    ["json:id", '{"b": 1.0, "id": "x,\\"}"}', '{"b": 1.0}'],
    [
      "json:id",
      '{ "a": [1, {"id": 2}], "id": 3, "c": 12345678901234567890 }',
      '{ "a": [1, {"id": 2}], "c": 12345678901234567890 }',
    ],
    ["json:id", '{"id": 1}', "{}"],
    ["json:a.id", '{"id": 1, "a": {"b": null, "id": 5}}', '{"id": 1, "a": {"b": null}}'],
    ["json:1", '["a", "b", "c"]', '["a", "c"]'],
  ])("removes the key selected by %s from the line %s", (spec, line, rest) => {
    const { key: found, data } = parseKeyFrom(spec, {}, true)(bytes(line));
    expect(Buffer.from(data).toString()).toBe(rest);
    expect(found).toBe(key(spec, line));
  });
});

describe("tabular input", () => {
  test("finds a column by name once the header and separator are known", () => {
    const table: Table = { hasHeader: true };
    const find = parseKeyFrom("csv:customer", table);
    expect(table).toMatchObject({ keyColumnName: "customer", isCsv: true });
    Object.assign(table, { keyColumn: 2, separator: ";" });
    expect(find(bytes("1;c-7;x")).key).toBe("c-7");
  });

  test("allows spaces in tab-separated columns", () => {
    expect(parseKeyFrom("field:2", { separator: "\t" })(bytes("Zoë Müller\tc 7\tx")).key).toBe("c 7");
  });
});

describe("createKeyExtractor", () => {
  test("returns no key by default", () => {
    expect(createKeyExtractor({})(bytes("x")).key).toBeUndefined();
  });

  test("uses --key for every line", () => {
    const find = createKeyExtractor({ key: "k" });
    expect([find(bytes("x")).key, find(bytes("")).key]).toEqual(["k", "k"]);
  });

  test("rejects a line without a key unless --key-optional is set", () => {
    const from = { "key-from": "field:2" };
    expect(createKeyExtractor(from)(bytes("a b")).key).toBe("b");
    expect(() => createKeyExtractor(from)(bytes("a"))).toThrow("cannot extract key with field:2");
    const optional = createKeyExtractor({ ...from, "key-optional": true });
    expect([optional(bytes("a b")).key, optional(bytes("a")).key]).toEqual(["b", undefined]);
  });

  test.each([
    { key: "k", "key-from": "field:1" },
    { "key-optional": true },
    { key: "k", "key-optional": true },
    { "key-from": "field:0", "key-optional": true },
  ])("rejects the option combination %j", (values) => {
    expect(() => createKeyExtractor(values)).toThrow(UsageError);
  });
});
