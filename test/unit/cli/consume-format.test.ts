import { expect, test } from "vitest";
import { createTemplateFormatter, escapeForTerminal, formatJson } from "../../../src/cli/consume/format.ts";
import type { Payload } from "../../../src/cli/consume/payload.ts";
import { UsageError } from "../../../src/cli/usage.ts";
import type { Message } from "../../../src/consumer/message.ts";
import { thrown } from "../../support/outcomes.ts";

const bytes = Uint8Array.of(0x61, 0xff);
const message = {
  payload: bytes,
  bytes,
  key: "k",
  attributes: { source: "test", n: "1" },
  topic: "/default/t",
  partition: 2,
  offset: 7,
  producer: "p",
  publishedAt: new Date(5),
} as unknown as Message<Payload>;
const latin = (data: Uint8Array) => Buffer.from(data).toString("latin1");

test.each<[string, string | undefined, string | undefined]>([
  ["a\xff\n", undefined, undefined],
  ["a\xff\0", undefined, "\\0"],
  ["a\xff", undefined, ""],
  ["k\ta\xff (100%)\n", "%k\\t%s (100%%)", undefined],
  ["source=test,n=1 test  7 /default/t 2 5 p 2;", "%h %{source} %{none} %o %t %p %T %P %S", "\\x3b"],
  ["\\q\\\n", "\\q\\\\", undefined],
  ["k\n", "%k\\n", undefined],
  ["k\n;", "%k\\n", ";"],
])("prints %j for format %j and delimiter %j", (written, template, delimiter) => {
  expect(latin(createTemplateFormatter(template, delimiter)(message))).toBe(written);
});

test("prints missing fields as empty strings", () => {
  const minimalMessage = { ...message, key: undefined, partition: undefined, offset: undefined };
  expect(latin(createTemplateFormatter("[%k%p%o]")(minimalMessage))).toBe("[]\n");
});

test.each(["%", "%q", "%{}", "a%"])("rejects the invalid format %j", (template) => {
  expect(thrown(() => createTemplateFormatter(template))).toBeInstanceOf(UsageError);
});

test("embeds a payload as a JSON value only if the payload was decoded", () => {
  const line = (payload: Payload, decoded: boolean) => latin(formatJson({ ...message, payload }, decoded)).slice(-20);
  expect(line('{"a":1}', true)).toMatch(/"payload":\{"a":1\}\}\n$/);
  expect(line('{"a":1}', false)).toMatch(/:"\{\\"a\\":1\}"\}\n$/);
});

test("escapes control characters and invalid UTF-8 for terminals", () => {
  expect(latin(escapeForTerminal(Buffer.from("a\n\tb\r\x07")))).toBe("a\n\tb\\x0d\\x07");
  expect(latin(escapeForTerminal(bytes))).toBe("a\\xff");
  expect(Buffer.from(escapeForTerminal(Buffer.from("é €"))).toString()).toBe("é €");
});
