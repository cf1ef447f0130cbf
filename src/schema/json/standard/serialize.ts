// Serializes the input of a Standard Schema, so that consumers compute the same output as the producer.

import { checkNoContentLost, isNonFinite, isRawJson, parseLosslessly } from "../../../lib/json.ts";
import { schemaRejectedError } from "../../encode.ts";
import { createValidationBudget } from "../../limits.ts";
import { checkedSize, type Serializer, stringify } from "../serialize.ts";
import { maxExplainedSize } from "../violations.ts";
import { withGeneratedDefaults } from "./defaults.ts";
import { isPreserved, toSimpleJsonForm } from "./json-form.ts";
import { describeAlteration } from "./round-trip.ts";
import type { Check, StandardSchema } from "./standard-schema.ts";
import { createStrip } from "./strip/create-strip.ts";
import { StripError } from "./strip/strippers.ts";
import { isContainer, type Path, valueAt } from "./values.ts";

export interface StandardSerializerOptions {
  readonly subject: string;
  readonly schema: StandardSchema;
  readonly check: Check;
  /** Whether a date or bigint may select another branch of a union than its string does. */
  readonly mayBeAmbiguous: boolean;
  readonly mayBeRecursive: boolean;
  readonly hasDefaults: boolean;
  /** `undefined` if the library provides no JSON Schema. */
  readonly optionalNames: ReadonlySet<string> | undefined;
}

export function createStandardSerializer(options: StandardSerializerOptions): Serializer {
  const { subject, schema, check, mayBeAmbiguous, mayBeRecursive, hasDefaults, optionalNames } = options;
  const strip = createStrip(schema, mayBeRecursive);

  function withoutStripped(json: unknown, maxBytes: number): unknown {
    try {
      return strip(json, () => checkedSize(JSON.stringify(json), maxBytes));
    } catch (error) {
      throw error instanceof StripError ? schemaRejectedError(subject, error.message) : error;
    }
  }

  function stripForm(json: unknown, maxBytes: number): { input: unknown; text: string } {
    const input = withoutStripped(json, maxBytes);
    return { input, text: JSON.stringify(input) };
  }

  /** Keeps the exact digits of a raw number that a `toJSON` method has returned. */
  function stripText(text: string, maxBytes: number): { input: unknown; text: string } {
    const json: unknown = JSON.parse(text);
    const input = withoutStripped(json, maxBytes);
    return { input, text: input === json ? text : JSON.stringify(pick(parseLosslessly(text), input)) };
  }

  /** Returns whether a member that is not finite awaits its check, because the schema may replace it. */
  function checkPublishedMembers(sent: unknown, input: unknown): boolean {
    let hasNonFinite = false;
    checkNoContentLost("payload", sent, (path, member) => {
      hasNonFinite ||= isNonFinite(member);
      return valueAt(input, path) === undefined || isNonFinite(member);
    });
    const raw = findRawJson(sent, input);
    if (raw) {
      const problem = "JSON.rawJSON() is not supported with a Standard Schema; send a bigint or a string";
      throw schemaRejectedError(subject, `${["#", ...raw].join("/")}: ${problem}`);
    }
    return hasNonFinite;
  }

  return (sent, maxBytes) => {
    const form = toSimpleJsonForm(sent, true);
    const { input, text } = form ? stripForm(form.value, maxBytes) : stripText(stringify(sent, true), maxBytes);
    const size = checkedSize(text, maxBytes);
    const hasNonFinite = !form && checkPublishedMembers(sent, input);
    const conversions =
      input === form?.value ? form?.conversions : form?.conversions.filter(({ path }) => valueAt(input, path));

    const checkInput = (json: unknown) => check(json, size, createValidationBudget(size));
    const received = checkInput(input);
    let problem = received.violation;
    const isIntact =
      conversions && (mayBeAmbiguous ? conversions.length === 0 : isPreserved(conversions, received.value));
    if (problem === undefined ? !isIntact : size <= maxExplainedSize) {
      const revalidate = () => checkInput(JSON.parse(text));
      problem = describeAlteration({ schema, sent, received, revalidate, check: checkInput }) ?? problem;
    }
    if (problem !== undefined) {
      throw schemaRejectedError(subject, problem, received.cause);
    }
    if (hasNonFinite) {
      checkNoContentLost("payload", sent, (path) => valueAt(received.value, path) !== null);
    }

    const outputOf = (candidate: string) => checkInput(JSON.parse(candidate)).value;
    const completed = hasDefaults ? withGeneratedDefaults(text, input, received.value, outputOf, optionalNames) : text;
    // A member that a transform adds looks like a generated default.
    return completed === text ? text : stripText(completed, maxBytes).text;
  };
}

/** Returns the path of a published `JSON.rawJSON` value, which a library would validate as an object. */
function findRawJson(sent: unknown, input: unknown): Path | undefined {
  if (input === undefined || !isContainer(sent)) {
    return undefined;
  }
  if (isRawJson(sent)) {
    return [];
  }
  for (const key of Object.keys(sent)) {
    const path = findRawJson(sent[key], valueAt(input, [key]));
    if (path) {
      return [key, ...path];
    }
  }
  return undefined;
}

/** Returns the members of `json` that `kept`, a stripped copy, has. */
function pick(json: unknown, kept: unknown): unknown {
  if (!isContainer(kept)) {
    return json;
  }
  const members = Object.entries(kept).map(([key, member]) => [key, pick(valueAt(json, [key]), member)]);
  return Array.isArray(kept) ? members.map(([, member]) => member) : Object.fromEntries(members);
}
