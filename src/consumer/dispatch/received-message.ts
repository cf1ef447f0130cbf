import { checkArguments, rejectArguments } from "../../lib/arguments.ts";
import { makeSerializable } from "../../lib/bigint-json.ts";
import { copyBytes, toBase64 } from "../../lib/bytes.ts";
import { checkInteger, checkOptions, checkString } from "../../lib/check.ts";
import { parseJson } from "../../lib/json.ts";
import { attribute } from "../../wire/attributes.ts";
import { filterAttributesFor } from "../../wire/control-attributes.ts";
import { type DeadLetter, readDeadLetter } from "../dead-letters/attributes.ts";
import type { DecodePayload } from "../decoding/payload-decoder.ts";
import { type Delivery, offsetOf, publicId } from "../delivery.ts";
import { checkpointOf } from "../jobs/checkpoint.ts";
import type { Contents } from "../jobs/payload.ts";
import type { TaskServices } from "../jobs/services.ts";
import type { Message, NackOptions } from "../message.ts";

/** The in-flight attempt that receives the application's `ack` and `nack` calls. */
export interface Attempt<T> {
  readonly delivery: Delivery;
  /** Decodes the payload. If `undefined`, the payload is the raw bytes. */
  readonly decode: DecodePayload<T> | undefined;
  readonly tasks: TaskServices;
  readonly controller: AbortController;
  onAck(): void;
  onNack(options: NackOptions): void;
}

const lenientDecoder = /* @__PURE__ */ new TextDecoder();
const strictDecoder = /* @__PURE__ */ new TextDecoder("utf-8", { fatal: true });

/**
 * The public message object. Each attempt gets separate bytes and attributes, which the handler may modify. Fields are
 * own properties, so that copies include them. Methods are closures created on access, so they can be destructured.
 */
export class ReceivedMessage<T> implements Message<T> {
  static {
    // Make `console.log` show the payload as text instead of bytes on Node, Bun and Deno.
    for (const name of ["nodejs.util.inspect.custom", "Deno.customInspect"]) {
      Object.defineProperty(ReceivedMessage.prototype, Symbol.for(name), { value: ReceivedMessage.prototype.toJSON });
    }
  }

  readonly #inFlight: Attempt<T>;
  readonly id: string;
  readonly topic: string;
  readonly partition: number | undefined;
  readonly offset: number | undefined;
  readonly key: string | undefined;
  readonly attributes: Readonly<Record<string, string>>;
  readonly producer: string;
  readonly publishedAt: Date;
  readonly attempt: number;
  readonly deliveryCount: number;
  readonly deadLetter: DeadLetter | undefined;
  declare readonly checkpoint?: Contents;
  readonly bytes: Uint8Array;
  declare readonly payload: T;

  constructor(inFlight: Attempt<T>) {
    const { delivery, decode } = inFlight;
    const { message, source } = delivery;
    this.#inFlight = inFlight;
    this.id = publicId(delivery);
    this.topic = source.topic;
    this.partition = source.partition;
    this.offset = source.dispatch === "non-reliable" ? undefined : offsetOf(message);
    this.key = message.routingKey;
    this.attributes = { ...message.attributes };
    this.producer = message.producerName;
    this.publishedAt = new Date(message.publishTime);
    this.attempt = delivery.attempts;
    this.deliveryCount = message.deliveryCount;
    this.deadLetter = readDeadLetter(message);
    this.bytes = copyBytes(message.payload);
    const checkpoint = checkpointOf(delivery);
    if (checkpoint) {
      this.checkpoint = checkpoint;
    }
    if (attribute.checkpoint in message.attributes) {
      // Remove the checkpoint attribute, so that forwarding the attributes does not attach it to another message.
      this.attributes = filterAttributesFor("forward", this.attributes);
    }
    try {
      this.payload = decode ? decode(this.id, message, this.bytes) : (this.bytes as T);
    } catch (error) {
      // Not enumerable, so that the message can still be copied and logged.
      Object.defineProperty(this, "payload", {
        get() {
          throw error;
        },
      });
    }
  }

  get schema(): Message["schema"] {
    const { schemaId, schemaVersion: version = 1 } = this.#inFlight.delivery.message;
    return schemaId === undefined ? undefined : makeSerializable({ schemaId, version });
  }

  // These methods test for extra arguments first, because passing `arguments` on allocates it. Without a receiver, they
  // are callbacks, as in `handle(message).then(message.ack)`.
  get text(): () => string {
    // deno-lint-ignore no-this-alias
    const message = this;
    return function (this: unknown) {
      if (this !== undefined && arguments.length > 0) {
        checkArguments("text()", 0, arguments, this);
      }
      return lenientDecoder.decode(message.bytes);
    };
  }

  get json(): <J = unknown>() => J {
    // deno-lint-ignore no-this-alias
    const message = this;
    return function <J>(this: unknown) {
      if (this !== undefined && arguments.length > 0) {
        checkArguments("json()", 0, arguments, this);
      }
      return parseJson(message.text()) as J;
    };
  }

  get reply(): Message["reply"] {
    const attempt = this.#inFlight;
    return function (payload, options) {
      return (
        (arguments.length > 2 && rejectArguments("reply(payload, options)", 2, arguments)) ||
        attempt.tasks.replies.send(attempt.delivery, attempt.controller.signal, payload, options)
      );
    };
  }

  get ack(): () => void {
    const attempt = this.#inFlight;
    return function (this: unknown) {
      if (this !== undefined && arguments.length > 0) {
        checkArguments("ack()", 0, arguments, this);
      }
      attempt.onAck();
    };
  }

  get nack(): (options?: NackOptions) => void {
    const attempt = this.#inFlight;
    return function (this: unknown, options = {}) {
      if (arguments.length > 1) {
        checkArguments("nack(options)", 1, arguments, this);
      }
      checkOptions("the options of nack()", options, ["delayMs", "reason"] satisfies (keyof NackOptions)[]);
      const { delayMs = 0, reason = "" } = options;
      checkInteger("delayMs", delayMs, 0);
      checkString("reason", reason);
      attempt.onNack(options);
    };
  }

  /** Serializes the payload as text if it is valid UTF-8, otherwise as base64. */
  toJSON(): object {
    const { id, topic, partition, offset, key, attributes, producer, publishedAt, attempt, deliveryCount } = this;
    const payload = payloadToJson(this.bytes);
    return { id, topic, partition, offset, key, attributes, producer, publishedAt, attempt, deliveryCount, ...payload };
  }
}

function payloadToJson(bytes: Uint8Array): { text: string } | { base64: string } {
  try {
    return { text: strictDecoder.decode(bytes) };
  } catch {
    return { base64: toBase64(bytes) };
  }
}
