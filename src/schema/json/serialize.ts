import { DanubeError } from "../../errors.ts";
import { utf8 } from "../../lib/bytes.ts";
import { argumentError } from "../../lib/error-details.ts";
import { checkNoContentLost, stringifyWithBigints } from "../../lib/json.ts";
import { schemaRejectedError } from "../encode.ts";
import { createValidationBudget, isStackOverflow, LimitError, stackLimitMessage } from "../limits.ts";
import { toSimpleJsonForm } from "./standard/json-form.ts";
import type { Check } from "./standard/standard-schema.ts";

/** Validates a value as consumers will see it, and returns its text. */
export type Serializer = (value: unknown, maxBytes: number) => string;

/** Serializes a value without validating it. */
export function serialize(value: unknown): string {
  const text = stringify(value, false);
  checkNoContentLost("payload", value);
  return text;
}

/** Creates the serializer for a JSON Schema. */
export function createValidatingSerializer(subject: string, check: Check): Serializer {
  return (value, maxBytes) => {
    const form = toSimpleJsonForm(value, false);
    const text = form ? JSON.stringify(form.value) : serialize(value);
    const size = checkedSize(text, maxBytes);
    const { violation } = check(form ? form.value : JSON.parse(text), size, createValidationBudget(size));
    if (violation !== undefined) {
      throw schemaRejectedError(subject, violation);
    }
    return text;
  };
}

/** Returns the length of `text`, unless it is too long to send. Validating such a payload can exhaust the heap. */
export function checkedSize(text: string, maxBytes: number): number {
  // A UTF-16 code unit takes at most three bytes.
  const bytes = text.length * 3 > maxBytes ? utf8.encode(text).length : 0;
  if (bytes > maxBytes) {
    const message = `encoded payload size ${bytes} exceeds the limit of ${maxBytes} bytes`;
    throw new DanubeError("MESSAGE_TOO_LARGE", message, { outcome: "not-sent" });
  }
  return text.length;
}

/**
 * Serializes a value as JSON. If `allowsBigints` is set, bigints are written as strings of digits, which are converted
 * back for a Standard Schema.
 */
export function stringify(value: unknown, allowsBigints: boolean): string {
  let text: string | undefined;
  try {
    text = JSON.stringify(value);
  } catch (cause) {
    if (isStackOverflow(cause)) {
      throw new LimitError(stackLimitMessage);
    }
    const { message } = cause as Error;
    const hasBigint = /bigint/i.test(message);
    if (!allowsBigints || !hasBigint) {
      const problem = (hasBigint && describeBigint(value)) || message;
      throw argumentError(`"payload" cannot be serialized as JSON: ${problem}`, { cause });
    }
    text = stringifyWithBigints(value);
  }
  if (text === undefined) {
    throw new TypeError(`"payload" cannot be serialized as JSON: received ${typeof value}`);
  }
  return text;
}

/** Reports the path of the first bigint, which the runtime's error omits. A replacer also sees what `toJSON` returns. */
function describeBigint(value: unknown): string | undefined {
  const paths = new Map<unknown, string>();
  let problem: string | undefined;
  try {
    JSON.stringify(value, function (this: unknown, key: string, member: unknown) {
      const path = paths.has(this) ? `${paths.get(this)}/${key}` : "#";
      paths.set(member, path);
      problem = typeof member === "bigint" ? `${path} is a BigInt; convert it with String()` : undefined;
      return member;
    });
  } catch {
    // Serialization stops at the bigint.
  }
  return problem;
}
