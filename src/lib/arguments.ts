// JavaScript drops the arguments that a function does not declare, and with them settings such as `tls` or a timeout.
// Public functions therefore reject them. They are also used as callbacks, whose callers pass arguments that the
// application never wrote, so the rule has to tell the two apart.

import { classOf, isPlainObject } from "./cross-realm.ts";

/** A receiver that makes a call count as direct, so that a port after a host name is not taken for an index. */
export const directCall: unique symbol = Symbol();

/**
 * Throws if a call of the function that takes `count` arguments would ignore one. `form` shows the right call, such as
 * `"send(payload, options)"`. `receiver` is the `this` of a method.
 */
export function checkArguments(form: string, count: number, args: ArrayLike<unknown>, receiver?: unknown): void {
  if (args.length > count && ignoresArgument(Array.from(args), count, isDirect(form, receiver))) {
    // An argument may be a token or a payload, so the message shows none.
    throw new TypeError(`too many arguments for ${nameOf(form)}(); received ${args.length}; call it as ${form}`);
  }
}

/** Like {@link checkArguments}, for a function that returns a promise without being async. */
export function rejectArguments(
  form: string,
  count: number,
  args: ArrayLike<unknown>,
  receiver?: unknown,
): Promise<never> | undefined {
  try {
    checkArguments(form, count, args, receiver);
    return undefined;
  } catch (error) {
    return Promise.reject(error);
  }
}

/** The parameters of each method of `T`, such as `"topic, options"`. The prefix `"async"` marks those that reject. */
export type Signatures<T> = {
  readonly [K in keyof T & string as NonNullable<T[K]> extends Method ? K : never]-?: NonNullable<T[K]> extends (
    ...args: never[]
  ) => Promise<unknown>
    ? `async (${string})`
    : `(${string})`;
};

type Method = (...args: never[]) => unknown;

/**
 * Returns a copy of `object` whose methods check their arguments. That costs a closure per method, so producers,
 * subscriptions and messages call {@link checkArguments} themselves. With `acceptsContext`, a method that is used as a
 * callback accepts any further arguments.
 */
export function withArgumentChecks<T extends object>(object: T, signatures: Signatures<T>, acceptsContext = false): T {
  const checked = { ...object } as Record<string, unknown>;
  for (const [name, signature] of Object.entries<string>(signatures)) {
    const method = checked[name];
    if (typeof method === "function") {
      const form = signature.replace(/^(async )?/, name);
      const count = form.endsWith("()") ? 0 : form.split(",").length;
      const check = signature.startsWith("async") ? rejectArguments : checkArguments;
      checked[name] = withPropertiesOf(method as Method, function (this: unknown) {
        const isChecked = arguments.length > count && (!acceptsContext || isDirect(form, this));
        return (isChecked && check(form, count, Array.from(arguments), this)) || method.apply(this, arguments);
      });
    }
  }
  return checked as T;
}

/** Libraries memoize or curry by a function's `length`, and pass a callback unless its tag says that it is async. */
function withPropertiesOf(original: Method, wrapper: Method): Method {
  return Object.defineProperties(Object.assign(wrapper, original), {
    length: { value: original.length },
    name: { value: original.name },
    [Symbol.toStringTag]: { value: Reflect.get(original, Symbol.toStringTag), configurable: true },
  });
}

function nameOf(form: string): string {
  return form.slice(0, form.indexOf("("));
}

/** Whether a method is called on its object. A callback has no receiver, or the source of its event. */
function isDirect(form: string, receiver: unknown): boolean {
  const object = Object(receiver);
  return receiver === directCall || (nameOf(form) in object && !("on" in object || "addEventListener" in object));
}

function ignoresArgument(args: readonly unknown[], count: number, isDirect: boolean): boolean {
  if (args.slice(count).every((value) => value === undefined || value === null) || isIteration(args)) {
    return false;
  }
  const [first, second] = args;
  if (count === 0) {
    // A callback can receive anything, as in `handle(message).then(message.ack)`. A bound listener looks like a direct
    // call.
    return isDirect ? !isEvent(first) : hasOnly(first, "timeoutMs");
  }
  // `Array.from` and iterators pass only an index, and the operators of Node's streams a signal.
  return isDirect || args.length > 2 || !(Number.isInteger(second) || hasOnly(second, "signal"));
}

/** Whether the arguments end like those of `map` or `forEach`: a value, its key, and the collection that holds it. */
function isIteration(args: readonly unknown[]): boolean {
  const [value, key, third] = args.slice(-3);
  const collection = Object(third);
  return /^(Map|Set)$/.test(classOf(third))
    ? collection.has(key)
    : (typeof key === "string" || typeof key === "number") && key in collection && Object.is(collection[key], value);
}

/** Whether `value` is what a listener or a hook receives: a signal's name, an event, an error or a context. */
function isEvent(value: unknown): boolean {
  if (typeof value !== "object" || value === null) {
    return typeof value === "string" && /^SIG[A-Z\d]+$/.test(value);
  }
  // Options, lists, abort signals and schemas are settings.
  return !(isPlainObject(value) || Array.isArray(value) || "aborted" in value || "~standard" in value);
}

function hasOnly(value: unknown, name: string): boolean {
  return isPlainObject(value) && Object.keys(value).join() === name;
}
