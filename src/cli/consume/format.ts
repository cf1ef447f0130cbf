import { Buffer } from "node:buffer";
import { nameAtBroker } from "../../cluster/topic-shape.ts";
import type { Message } from "../../consumer/message.ts";
import { UsageError } from "../usage.ts";
import { isText, type Payload } from "./payload.ts";

/** What is written of a message. */
type OutputFormat = (message: Message<Payload>) => Uint8Array;

/** The fields of `--format`: those of kcat, as far as Danube has them. */
export const fields: Readonly<Record<string, readonly [meaning: string, of: (message: Message<Payload>) => Payload]>> =
  {
    "%s": ["the payload", ({ payload }) => payload],
    "%k": ["the key", ({ key = "" }) => key],
    "%h": ["the attributes, as name=value,name=value", ({ attributes }) => pairs(attributes)],
    "%o": ["the offset", ({ offset = "" }) => String(offset)],
    "%t": ["the topic", ({ topic }) => topic],
    "%p": ["the partition", ({ partition = "" }) => String(partition)],
    "%T": ["when it was sent, in milliseconds since 1970", ({ publishedAt }) => String(publishedAt.getTime())],
    "%P": ["the name of its producer", ({ producer }) => producer],
    "%S": ["the size of the payload as it was sent, in bytes", ({ bytes }) => String(bytes.length)],
  };

function pairs(attributes: Readonly<Record<string, string>>): string {
  return Object.entries(attributes)
    .map(([name, value]) => `${name}=${value}`)
    .join(",");
}

/** The payload alone, or what `template` says, and `delimiter` after it. By default that is a line end, unless `template` has one, as kcat wants it. */
export function formatOf(template: string = "%s", given?: string): OutputFormat {
  const delimiter = given ?? (unescaped(template).endsWith("\n") ? "" : "\n");
  const parts = (template.match(/%\{[^}]*\}|%.?|[^%]+/gs) ?? []).map(partOf);
  const end = Buffer.from(unescaped(delimiter));
  return (message) => Buffer.concat([...parts.map((part) => Buffer.from(part(message) as string)), end]);
}

function partOf(text: string): (message: Message<Payload>) => Payload {
  const field = fields[text];
  if (field) {
    return field[1];
  }
  const [, attribute] = /^%\{(.+)\}$/s.exec(text) ?? [];
  if (attribute !== undefined) {
    return ({ attributes }) => attributes[attribute] ?? "";
  }
  if (text.startsWith("%") && text !== "%%") {
    throw new UsageError(
      `--format has no field ${text}: there are ${Object.keys(fields).join(", ")}, %{ATTRIBUTE} and %%`,
    );
  }
  const plain = text === "%%" ? "%" : unescaped(text);
  return () => plain;
}

const escapes: Readonly<Record<string, string>> = { n: "\n", r: "\r", t: "\t", "0": "\0", "\\": "\\" };

/** `\n` and its like, which shells leave as they are. */
function unescaped(text: string): string {
  return text.replace(/\\(?:x([\da-f]{2})|(.))/gis, (all, hex: string | undefined, letter: string) =>
    hex === undefined ? (escapes[letter] ?? all) : String.fromCharCode(Number.parseInt(hex, 16)),
  );
}

/** All of a message, as a line of JSON. `decoded`: the payload is JSON already. */
export function jsonLine(decoded: boolean): (message: Message<Payload>, schema?: object) => Uint8Array {
  return (message, schema) => {
    const { topic, partition, offset, publishedAt, producer, key, attributes, payload } = message;
    const text = isText(payload);
    const rest = JSON.stringify({ topic, partition, offset, time: publishedAt, producer, key, attributes, schema });
    const last =
      text === undefined
        ? `"payloadBase64":"${Buffer.from(payload as Uint8Array).toString("base64")}"`
        : `"payload":${decoded ? text : JSON.stringify(text)}`;
    return Buffer.from(`${rest.slice(0, -1)},${last}}\n`);
  };
}

/** With the fields of `-o jsonl` of Danube's own command. */
export function officialLine({
  id,
  topic,
  partition,
  offset = 0,
  publishedAt,
  producer,
  key,
  attributes,
  payload,
}: Message<Payload>): Uint8Array {
  const name = nameAtBroker(topic, partition);
  const about = {
    msg_id: id,
    topic: name,
    offset,
    publish_time: publishedAt.getTime(),
    producer_name: producer,
    routing_key: key ?? null,
  };
  return Buffer.from(
    `${JSON.stringify({ ...about, attributes, payload: isText(payload) ?? `[Binary ${payload.length} bytes]` })}\n`,
  );
}

/** For terminals, which messages could otherwise tell to do something: control characters, and what is no text, as `\x1b`. */
export function visible(data: Uint8Array): Uint8Array {
  const hex = (code: number) => `\\x${code.toString(16).padStart(2, "0")}`;
  const text =
    isText(data) ??
    Buffer.from(data)
      .toString("latin1")
      .replace(/[\x80-\xff]/g, (byte) => hex(byte.charCodeAt(0)));
  return Buffer.from(text.replace(/[^\P{Cc}\n\t]/gu, (control) => hex(control.charCodeAt(0))));
}
