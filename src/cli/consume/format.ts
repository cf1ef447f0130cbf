import { Buffer } from "node:buffer";
import { brokerTopicName } from "../../cluster/topics/partition-layout.ts";
import type { Message } from "../../consumer/message.ts";
import { escapeControls } from "../output.ts";
import { UsageError } from "../usage.ts";
import { type Payload, tryDecodeUtf8 } from "./payload.ts";

/** The parts of a message that can be printed. */
export type PrintedMessage = Pick<
  Message<Payload>,
  | "id"
  | "topic"
  | "partition"
  | "offset"
  | "publishedAt"
  | "producer"
  | "key"
  | "attributes"
  | "deliveryCount"
  | "bytes"
  | "payload"
>;

/** Formats a message for output. */
type OutputFormat = (message: PrintedMessage) => Uint8Array;

/** The placeholders that `--format` supports. Where possible, they are the same as kcat's placeholders. */
export const placeholders: Readonly<
  Record<string, readonly [meaning: string, of: (message: PrintedMessage) => Payload]>
> = {
  "%s": ["message payload", ({ payload }) => payload],
  "%k": ["routing key", ({ key = "" }) => key],
  "%h": ["attributes, as name=value,name=value", ({ attributes }) => formatAttributes(attributes)],
  "%o": ["message offset", ({ offset = "" }) => String(offset)],
  "%t": ["topic name", ({ topic }) => topic],
  "%p": ["partition number", ({ partition = "" }) => String(partition)],
  "%T": ["publish time, in milliseconds since the Unix epoch", ({ publishedAt }) => String(publishedAt.getTime())],
  "%P": ["producer name", ({ producer }) => producer],
  "%S": ["payload size before decoding, in bytes", ({ bytes }) => String(bytes.length)],
};

function formatAttributes(attributes: Readonly<Record<string, string>>): string {
  return Object.entries(attributes)
    .map(([name, value]) => `${name}=${value}`)
    .join(",");
}

/**
 * Formats each message with `template`, followed by a delimiter. The default delimiter is a newline. It is omitted if
 * the template already ends with a newline, as kcat templates do.
 */
export function createTemplateFormatter(template: string = "%s", customDelimiter?: string): OutputFormat {
  const delimiter = customDelimiter ?? (expandEscapes(template).endsWith("\n") ? "" : "\n");
  const parts = (template.match(/%\{[^}]*\}|%.?|[^%]+/gs) ?? []).map(compilePart);
  const terminator = Buffer.from(expandEscapes(delimiter));
  return (message) => Buffer.concat([...parts.map((part) => Buffer.from(part(message) as string)), terminator]);
}

function compilePart(text: string): (message: PrintedMessage) => Payload {
  const field = placeholders[text];
  if (field) {
    return field[1];
  }
  const [, attribute] = /^%\{(.+)\}$/s.exec(text) ?? [];
  if (attribute !== undefined) {
    return ({ attributes }) => (Object.hasOwn(attributes, attribute) && attributes[attribute]) || "";
  }
  if (text.startsWith("%") && text !== "%%") {
    throw new UsageError(
      `unknown --format field ${text.slice(0, 2)}; use ${Object.keys(placeholders).join(", ")}, %{ATTRIBUTE} or %%`,
    );
  }
  const literal = text === "%%" ? "%" : expandEscapes(text);
  return () => literal;
}

const escapes: Readonly<Record<string, string>> = { n: "\n", r: "\r", t: "\t", "0": "\0", "\\": "\\" };

/** Expands backslash escapes such as `\n`, because shells do not expand them. */
function expandEscapes(text: string): string {
  return text.replace(/\\(?:x([\da-f]{2})|(.))/gis, (match, hex: string | undefined, letter: string) =>
    hex === undefined ? (escapes[letter] ?? match) : String.fromCharCode(Number.parseInt(hex, 16)),
  );
}

/** Formats a whole message as one line of JSON. `isJson` is true if the payload is already JSON. */
export function formatJson(message: PrintedMessage, isJson: boolean, schema?: object): Uint8Array {
  const { topic, partition, offset, publishedAt, producer, key, attributes, payload } = message;
  const text = tryDecodeUtf8(payload);
  const metadata = JSON.stringify({ topic, partition, offset, time: publishedAt, producer, key, attributes, schema });
  const payloadMember =
    text === undefined
      ? `"payloadBase64":"${Buffer.from(payload as Uint8Array).toString("base64")}"`
      : `"payload":${isJson ? text : JSON.stringify(text)}`;
  return Buffer.from(`${metadata.slice(0, -1)},${payloadMember}}\n`);
}

/** Formats a message as a line of JSON, with the fields that the official Danube CLI prints for `-o jsonl`. */
export function formatOfficialJsonLine({
  id,
  topic,
  partition,
  offset = 0,
  publishedAt,
  producer,
  key,
  attributes,
  deliveryCount,
  payload,
}: PrintedMessage): Uint8Array {
  const name = brokerTopicName(topic, partition);
  const metadata = {
    msg_id: id,
    topic: name,
    offset,
    publish_time: publishedAt.getTime(),
    producer_name: producer,
    routing_key: key ?? null,
    delivery_count: deliveryCount,
  };
  return Buffer.from(
    `${JSON.stringify({ ...metadata, attributes, payload: tryDecodeUtf8(payload) ?? `[Binary ${payload.length} bytes]` })}\n`,
  );
}

/** Escapes control characters and invalid UTF-8 in the form `\x1b`, so that messages cannot control the terminal. */
export function escapeForTerminal(data: Uint8Array): Uint8Array {
  const toHexEscape = (code: number) => `\\x${code.toString(16).padStart(2, "0")}`;
  const text =
    tryDecodeUtf8(data) ??
    Buffer.from(data)
      .toString("latin1")
      .replace(/[\x80-\xff]/g, (byte) => toHexEscape(byte.charCodeAt(0)));
  return Buffer.from(text.replace(/[^\P{Cc}\n\t]/gu, (control) => toHexEscape(control.charCodeAt(0))));
}

/** Like {@link escapeForTerminal}, but keeps JSON valid. */
export function escapeJsonForTerminal(data: Uint8Array): Uint8Array {
  return Buffer.from(escapeControls(Buffer.from(data).toString()));
}
