import { Buffer } from "node:buffer";
import { isDeepStrictEqual } from "node:util";
import { memoize } from "../../lib/memoize.ts";
import { avro } from "../../schema/avro/avro.ts";
import { isContainer, readRecord } from "../../schema/avro/container.ts";
import { isCertainlyJson } from "../../schema/avro/json-detection.ts";
import { compileWriter } from "../../schema/avro/types.ts";
import { JsonValue } from "../../schema/avro/values.ts";
import { isSameDefinition } from "../../schema/definitions.ts";
import { parseExact } from "../../schema/long-numbers.ts";
import { hasDecimalPoints } from "../consume/avro-json-style.ts";

/**
 * Creates a function that converts a container or JSON to a datum of `definition`, and leaves a datum as it is. It
 * returns `undefined` if the conversion could change or drop a value. This module is loaded on demand, so that `avsc` is
 * required only for such payloads.
 */
export function createDatumConverter(subject: string, definition: string): (data: Buffer) => Uint8Array | undefined {
  const schemaOf = memoize((schema: string) => avro(subject, { schema }));
  const datum = schemaOf(definition);
  const wrapped = avro(subject, { schema: definition, encoding: "json" });
  const { type } = compileWriter(parseExact(definition));

  /** Producers could tag a container with another version than the one that it holds. */
  function fromContainer(file: Buffer): Uint8Array | undefined {
    const record = readRecord(file);
    if (isSameDefinition(record.definition, definition)) {
      return record.data;
    }
    const converted = datum.encode(datum.decode?.(file));
    const own = schemaOf(record.definition);
    return isDeepStrictEqual(own.decodeWith?.(definition)(converted), own.decode?.(file)) ? converted : undefined;
  }

  /** Both JSON encodings can accept a payload, and disagree: a decimal such as "12" is either digits or bytes. */
  function fromJson(data: Buffer): Uint8Array | undefined {
    const text = data.toString();
    const asPlain = attempt(() => datum.encode(new JsonValue(text, "plain")));
    const asWrapped = attempt(() => {
      wrapped.decode?.(data);
      return datum.encode(new JsonValue(text, "avro", true));
    });
    if (asPlain && asWrapped && Buffer.compare(asPlain, asWrapped) !== 0) {
      return hasDecimalPoints(type, JSON.parse(text)) ? asPlain : undefined;
    }
    return asPlain ?? asWrapped;
  }

  const isDatum = (data: Buffer) => !isCertainlyJson(type, data) && attempt(() => datum.decode?.(data)) !== undefined;
  return (data) => (isContainer(data) ? attempt(() => fromContainer(data)) : isDatum(data) ? data : fromJson(data));
}

function attempt<T>(convert: () => T): T | undefined {
  try {
    return convert();
  } catch {
    return undefined;
  }
}
