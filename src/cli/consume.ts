import process from "node:process";
import type { Message } from "../consumer/message.ts";
import type { Subscription } from "../consumer/subscription.ts";
import { isDanubeError } from "../errors.ts";
import { timeLimit } from "../lib/time-limit.ts";
import { subscriptionTypes } from "../protocol/subscription-type.ts";
import { type Command, command } from "./command.ts";
import { connectionOptions, connectTo, ownPortOption } from "./connection.ts";
import { fields, formatOf, jsonLine, officialLine, visible } from "./consume/format.ts";
import { lineSchemas } from "./consume/line-schemas.ts";
import { forget, newName } from "./consume/own-subscription.ts";
import { decodingOf, type Payload, schemaForms } from "./consume/payload.ts";
import { outputPipe } from "./consume/pipe.ts";
import { prepareRange, rangeOf, rangeOptions } from "./consume/range.ts";
import { writeAll } from "./consume/write-all.ts";
import { interrupted, onInterrupt } from "./interrupt.ts";
import { withNearAdmin } from "./near-admin.ts";
import type { Values } from "./options.ts";
import { printError } from "./output.ts";
import { count } from "./progress.ts";
import { protobufMessageOption } from "./schema-names.ts";
import { openOutput } from "./stdout.ts";
import { checked, duration, UsageError, wholeNumber } from "./usage.ts";

const options = {
  subscription: {
    type: "string",
    short: "s",
    value: "NAME",
    help: "share the messages with the consumers of this subscription, which exists from then on (default: one of its own, which gets all, takes none from others, and is deleted in the end)",
  },
  type: {
    type: "string",
    short: "t",
    value: "TYPE",
    help: "of the subscription (default: shared; its own is exclusive, which keeps the order)",
    choices: [...subscriptionTypes, "fail-over"],
  },
  name: { type: "string", value: "NAME", help: "the consumer's name" },
  keys: {
    type: "string",
    multiple: true,
    value: "PATTERN",
    help: "only messages with these keys, of a key-shared subscription; * is any text, ? one byte; may be repeated",
  },
  partition: {
    type: "string",
    short: "p",
    multiple: true,
    value: "N",
    help: "only this partition, from 0; may be repeated (default: all)",
  },
  create: {
    type: "string",
    value: "DISPATCH",
    help: "create the topic, if there is none (default: wait for it)",
    choices: ["reliable", "non-reliable"],
  },
  "timeout-ms": {
    type: "string",
    value: "MS",
    help: "to subscribe, waiting for brokers and for the topic included (default: 60000, or the time of --for, if that is shorter; at least 5000)",
  },

  ...rangeOptions,

  count: { type: "string", short: "n", value: "N", help: "end after so many messages", heading: "When it ends" },
  limit: { type: "string", short: "l", value: "N", help: "the same; 0 is for ever" },
  "require-count": { type: "boolean", help: "end with 1 if fewer came" },
  idle: { type: "string", value: "TIME", help: "end when no message has come for a time" },
  for: { type: "string", value: "TIME", help: "end after a time, as 500ms, 5s or 1m" },
  "keep-going": { type: "boolean", help: "go on after a message that --schema cannot decode" },

  json: {
    type: "boolean",
    help: "an object a line: topic, partition, offset, time, producer, key, attributes, schema, and payload, or payloadBase64 if it is no text",
    heading: "What is written",
  },
  output: {
    type: "string",
    short: "o",
    value: "FORMAT",
    help: "jsonl has the fields of Danube's own command",
    choices: ["text", "jsonl"],
  },
  format: {
    type: "string",
    short: "f",
    value: "FORMAT",
    help: "text with fields, as '%k: %s'. \\n, \\t, \\0 and \\x1f are characters",
    forms: {
      ...Object.fromEntries(Object.entries(fields).map(([field, [meaning]]) => [field, meaning])),
      "%{NAME}": "the attribute NAME",
    },
  },
  delimiter: {
    type: "string",
    short: "D",
    value: "TEXT",
    help: "what follows each message (default: \\n, unless --format ends with it)",
  },
  raw: {
    type: "boolean",
    help: "the payloads' bytes on a terminal, too, which otherwise shows control characters as \\x1b",
  },
  schema: { type: "string", value: "WHAT", help: "decode payloads. WHAT is one of", forms: schemaForms },
  "protobuf-message": protobufMessageOption,
  quiet: { type: "boolean", short: "q", help: "nothing on standard error but errors and warnings" },
  ...ownPortOption,
} as const;

export const consume: Command = command({
  name: "consume",
  arguments: ["TOPIC"],
  about: `
Writes the messages of a topic to standard output, a line each, from the next one on, until Ctrl-C.

  danube consume /default/logs
  danube consume /default/logs --count 10 --json | jq .attributes
  danube consume /default/logs --from beginning --until-end
  danube consume /default/orders --subscription billing --format '%k: %s'

A message is acknowledged when it is written, and to a pipe, when its reader has taken it. If that goes away, as head does, the
command ends, and what it has not read stays for others.`,
  options: { ...options, ...connectionOptions },
  run,
});

type ConsumeValues = Values<typeof options & typeof connectionOptions>;

async function run(values: ConsumeValues, [topic = ""]: string[]): Promise<number> {
  const { subscription: given, quiet, json } = values;
  const own = given === undefined;
  if (json && (values.format ?? values.delimiter) !== undefined) {
    throw new UsageError("--json excludes --format and --delimiter");
  }
  if (values.output === "jsonl" && (json || (values.format ?? values.delimiter) !== undefined)) {
    throw new UsageError("--output jsonl excludes --json, --format and --delimiter");
  }
  const limit = wholeNumber("count", values.count, 1) ?? (wholeNumber("limit", values.limit, 0) || undefined);
  const least = values["require-count"] ? limit : 0;
  if (least === undefined) {
    throw new UsageError("--require-count needs --count");
  }
  const range = rangeOf(values, own);
  const type =
    (values.type === "fail-over" ? "failover" : values.type) ??
    (own ? "exclusive" : values.keys ? "key-shared" : "shared");
  const text = formatOf(values.format, values.delimiter);
  const forMs = duration("for", values.for);
  const reading = {
    limit,
    idleMs: duration("idle", values.idle),
    keepGoing: values["keep-going"] ?? false,
    // No other consumer gets what a subscription of its own leaves out, and brokers have their troubles with keys.
    wants: own && type !== "key-shared" ? keyFilter(values.keys) : () => true,
  };
  const createTimeoutMs = wholeNumber("timeout-ms", values["timeout-ms"], 1) ?? timeToSubscribe(forMs);
  const subscribing = {
    topic,
    subscription: given ?? newName(),
    type,
    from: range.from,
    name: values.name,
    keys: type === "key-shared" || !own ? values.keys : undefined,
    partitions: values.partition?.map((number) => wholeNumber("partition", number, 0) as number),
    create: values.create && { dispatch: values.create },
  };
  const tell = (line: string) => quiet || printError(line);

  process.on("SIGTSTP", refuse);
  using interrupt = onInterrupt();
  using pipe = outputPipe();
  const stop = new AbortController();
  for (const over of [interrupt.signal, pipe?.gone]) {
    over?.addEventListener("abort", () => stop.abort());
  }
  const danube = await connectTo(values, { createTimeoutMs });
  try {
    const { schema, isJson } = await checked(() => decodingOf(values, topic, danube));
    const end = await prepareRange(
      (work) => withNearAdmin({ ...values, adminTimeoutMs: "10000" }, work),
      subscribing,
      range,
    );
    const subscription = await checked(() => danube.subscribe({ ...subscribing, schema, signal: stop.signal }));
    const start = values.from ?? (range.last ? `the last ${range.last}` : "the next message");
    tell(`subscribed to ${topic} ${own ? `from ${start} on` : `as ${given} (${type})`}; Ctrl-C ends it`);
    const line = jsonLine(isJson);
    const schemaOf = lineSchemas(danube.schemas);
    // A payload that was decoded is not what its schema describes.
    const whole = async (message: Message<Payload>) => line(message, schema ? undefined : await schemaOf(message));
    const write = openOutput();
    const isSafe = values.raw || !process.stdout.isTTY;
    const time = timeLimit(forMs ?? Number.POSITIVE_INFINITY, stop.signal);
    const result = await writeAll(subscription as Subscription<Payload>, {
      ...reading,
      end,
      format: json ? whole : values.output === "jsonl" ? officialLine : text,
      write: (data) => write(isSafe ? data : visible(data)),
      // What a subscription of its own leaves is for no other consumer, and need not be known.
      taken: own ? undefined : pipe?.taken,
      signal: time.signal,
    }).finally(async () => {
      time.end();
      await subscription.close();
      if (own) {
        await forget(subscription, values);
      }
    });
    if (result.hasReader && !pipe?.gone.aborted) {
      tell(`${count(result.messages, "message")} from ${topic}`);
    }
    if (result.messages < least) {
      printError(`danube: ${result.messages} of ${least} messages came (--require-count)`);
    }
    return interrupt.signal.aborted ? interrupted : result.undecodable > 0 || result.messages < least ? 1 : 0;
  } catch (error) {
    if (isDanubeError(error) && error.code === "CANCELED" && (interrupt.signal.aborted || pipe?.gone.aborted)) {
      return interrupt.signal.aborted ? interrupted : 0;
    }
    throw error;
  } finally {
    await danube.close();
  }
}

/** Who wants an end after a second does not want to wait for a topic for a minute. Brokers that are there need less than 5 s. */
function timeToSubscribe(forMs: number | undefined): number | undefined {
  return forMs === undefined ? undefined : Math.min(60_000, Math.max(5_000, forMs));
}

/** Ctrl-Z. Brokers up to 0.15.1 wait for a consumer that has a stream and does not read it, and producers wait for them. */
function refuse(): void {
  printError("danube: a consumer that stands still would make the producers of the topic wait; Ctrl-C ends it");
}

/** As the keys of a key-shared subscription. */
function keyFilter(patterns: readonly string[] | undefined): (message: Message<Payload>) => boolean {
  const expressions = patterns?.map((pattern) => {
    const escaped = pattern.replace(/[\\^$.+()[\]{}|]/g, "\\$&");
    return new RegExp(`^${escaped.replaceAll("*", ".*").replaceAll("?", ".")}$`, "su");
  });
  return ({ key, producer }) => expressions?.some((expression) => expression.test(key ?? producer)) ?? true;
}
