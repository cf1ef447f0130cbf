import type { DescMessage, Message } from "@bufbuild/protobuf";
import type { UnaryRequest } from "@connectrpc/connect";
import { createBufferPool } from "../../lib/buffer-pool.ts";
import { copyBytes } from "../../lib/bytes.ts";
import { decodeRequest } from "../connect/adapter.ts";
import type { CallController } from "../connect/call-controller.ts";

/** Small bodies share slabs, because an ArrayBuffer costs more than the copy. They are left to the garbage collector. */
const maxPooledBytes = 2_048;
const pool = /* @__PURE__ */ createBufferPool(32_768, 0);

type LazyFields = Pick<UnaryRequest, "message" | "signal">;

/**
 * The request that interceptors receive. Its `message` and `signal` are the costly fields, so they are created on first
 * use. They are enumerable own properties, because interceptors copy requests with the spread syntax.
 */
export class InterceptedRequest {
  readonly request: UnaryRequest;
  /** Set once an interceptor has read the message, and so may have changed it. */
  #message: Message | undefined;
  readonly #input: DescMessage;
  readonly #controller: CallController;
  readonly #body: Uint8Array;
  /** Whether interceptors must not get a view of the body, because it is in a slab or may be waiting to be written. */
  #isBodyShared: boolean;

  constructor(fields: Omit<UnaryRequest, keyof LazyFields>, body: Uint8Array, controller: CallController) {
    this.#input = fields.method.input;
    this.#controller = controller;
    // An interceptor may read the message after the caller has reused its buffer, which also holds other messages.
    this.#isBodyShared = body.length <= maxPooledBytes;
    if (this.#isBodyShared) {
      this.#body = pool.allocate(body.length).bytes;
      this.#body.set(body);
    } else {
      this.#body = copyBytes(body);
    }
    Object.defineProperty(fields, owner, { value: this, configurable: true });
    Object.defineProperty(fields, inspect, inspectProperty);
    Object.defineProperty(fields, "message", accessors.message);
    Object.defineProperty(fields, "signal", accessors.signal);
    this.request = fields as UnaryRequest;
  }

  get message(): Message {
    this.#message ??= decodeRequest(this.#input, this.#isBodyShared ? copyBytes(this.#body) : this.#body);
    return this.#message;
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  /** Returns the encoded message for sending, unless an interceptor may have changed the message of `forwarded`. */
  takeBody(forwarded: object): Uint8Array | undefined {
    if (this.#message || !this.#isUntouched(forwarded, "message")) {
      return undefined;
    }
    this.#isBodyShared = true;
    return this.#body;
  }

  /** Whether `forwarded` still has the controller's signal. Does not create that signal. */
  hasOwnSignal(forwarded: object): boolean {
    return this.#isUntouched(forwarded, "signal");
  }

  #isUntouched(forwarded: object, name: keyof LazyFields): boolean {
    return forwarded === this.request && Object.getOwnPropertyDescriptor(forwarded, name)?.get === accessors[name].get;
  }
}

/** Links a request to its values. Unlike a private field, it also works through a proxy or a derived object. */
const owner = Symbol("owner");

/** All requests share their accessors, because V8 stores an object with its own accessors as a slow dictionary. */
function lazyProperty<K extends keyof LazyFields>(name: K): PropertyDescriptor & ThisType<{ [owner]: LazyFields }> {
  return {
    enumerable: true,
    configurable: true,
    get() {
      return this[owner][name];
    },
    // As with a plain property, an assignment to a derived object leaves the original alone.
    set(value: LazyFields[K]) {
      Object.defineProperty(this, name, { value, writable: true, enumerable: true, configurable: true });
    },
  };
}

const accessors = { message: lazyProperty("message"), signal: lazyProperty("signal") };

/** Makes `console.log` print the values instead of the accessors. */
const inspect = Symbol.for("nodejs.util.inspect.custom");
const inspectProperty: PropertyDescriptor = {
  configurable: true,
  value() {
    return { ...this };
  },
};
