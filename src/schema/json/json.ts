import { checkBoolean } from "../../lib/check.ts";
import { withDetails } from "../../lib/error-details.ts";
import { checkNothingEmptied, parseJson, textWithBigints } from "../../lib/json.ts";
import { utf8 } from "../../lib/utf8.ts";
import { rejected } from "../encode.ts";
import { isStackOverflow, LimitError, tooDeep, validationBudget, warningBudget } from "../limits.ts";
import { checkSchemaArguments, type Schema, type SchemaOptions } from "../schema.ts";
import { forValidator } from "./definition.ts";
import { jsonFaults } from "./evolution.ts";
import { sameMeaning } from "./meaning.ts";
import { bundleJson } from "./references.ts";
import { detachDefaults, mayHaveDefaults, withGeneratedDefaults } from "./standard-defaults.ts";
import { type Check, isStandardSchema, jsonSchemaOf, type StandardSchema, standardCheck } from "./standard-schema.ts";
import { jsonSchemaValidator, loadJsonSchemaLibrary } from "./validator.ts";

/** Options of {@link json}. */
export interface JsonOptions extends SchemaOptions {
  /**
   * The JSON Schema, as an object or as text. It is registered as the definition, and every message is validated before
   * it is sent, as brokers validate it. `$schema` says which draft it is: 4, 6, 7, 2019-09 or 2020-12 (default).
   * `format` is checked up to draft 7, and ignored from 2019-09 on. References must stay within the schema and `references`. Needs the
   * package `@cfworker/json-schema`.
   *
   * Or a schema of Zod, Valibot, ArkType and others that follow https://standardschema.dev: it decides what is sent, and the package is not needed.
   *
   * Without it, every JSON value is sent, and a subject that does not exist is registered with a schema that allows
   * everything.
   */
  schema?: object | string | undefined;
  /** The documents that `$ref` leads to, by their paths from the schema, or their URLs. They are registered with it, as one. */
  references?: Readonly<Record<string, object>> | undefined;
  /** The JSON Schema to register for a `schema` of another library. Default: the one that it gives of itself, as Zod's do from 4.2 on, or none. */
  jsonSchema?: object | string | undefined;
  /**
   * Whether consumers refuse messages that do not fit `schema`, as they do what is no JSON: with `SCHEMA_REJECTED`. Default: only with a Standard
   * Schema. Otherwise they get them, and the first one is told by the warning `MESSAGE_INVALID`. Producers always refuse what does not fit.
   */
  validate?: boolean | undefined;
}

const decoder = /* @__PURE__ */ new TextDecoder("utf-8", { fatal: true });

/** JSON, with a `schema` of Zod and others, which has the types: `send` takes its input, and consumers get its output. */
export function json<In, Out>(
  subject: string,
  options: JsonOptions & { schema: StandardSchema<In, Out>; validate?: true | undefined },
): Schema<In, Out>;
/** The same where consumers get messages as they were sent. */
export function json<In>(
  subject: string,
  options: JsonOptions & { schema: StandardSchema<In, unknown>; validate: false },
): Schema<In>;
/**
 * JSON. In the registry the type is `json_schema`. `T` is the type that `send` takes:
 * `json<Order>("orders", { schema })`.
 *
 * `send` rejects a value that the schema does not allow with `SCHEMA_REJECTED`, and one that JSON cannot express (a
 * bigint, a function, `undefined`) or would reduce to `{}` (a `Map`, a `Blob`, a promise) with a `TypeError`.
 */
export function json<T = unknown>(subject: string, options?: JsonOptions): Schema<T>;
export function json(
  subject: string,
  { schema, jsonSchema, references, validate = isStandardSchema(schema), ...options }: JsonOptions = {},
): Schema<unknown> {
  checkSchemaArguments(subject, options);
  checkBoolean("validate", validate);
  if (validate && schema === undefined) {
    throw new TypeError(`"validate" needs a "schema"`);
  }
  const standard = isStandardSchema(schema) ? schema : undefined;
  if (jsonSchema !== undefined && !standard) {
    throw new TypeError(`"jsonSchema" is for a "schema" of another library, and "schema" is none`);
  }
  const given = standard ? (jsonSchema ?? jsonSchemaOf(standard)) : schema;
  const definition = given === undefined ? undefined : textOf(references ? withReferences(given, references) : given);
  let check = standard && standardCheck(standard, definition?.includes('"$ref"') ?? true);
  const hasDefaults =
    standard !== undefined && (given === undefined || jsonSchema !== undefined || mayHaveDefaults(given));
  const checked: Check = (value, budget) => {
    if (!check) {
      throw new TypeError("a json schema must be prepared before it validates; createProducer and subscribe do");
    }
    return check(value, budget);
  };
  const parse = (data: Uint8Array): unknown => parseJson(decoder.decode(data));

  /** Validates what is sent, and not the value: JSON drops and converts things (undefined, Date). */
  function validated(text: string): string {
    const input = JSON.parse(text);
    const { value, complaint, cause } = checked(input, validationBudget(text.length));
    if (complaint !== undefined) {
      throw rejected(subject, complaint, cause);
    }
    const outputOf = (other: string) => checked(JSON.parse(other), validationBudget(other.length)).value;
    return hasDefaults ? withGeneratedDefaults(text, input, value, outputOf) : text;
  }

  return {
    subject,
    type: "json_schema",
    compare: jsonFaults,
    // A subject that exists may have any definition where none was given here.
    ...(definition !== undefined && { definition }),
    ...(standard && definition !== undefined && { isSame: (other: string) => sameMeaning(definition, other) }),
    ...options,
    async prepare() {
      if (definition !== undefined) {
        check ??= await loadCheck(definition);
      }
    },
    encode(value) {
      const text = stringify(value, standard !== undefined);
      checkNothingEmptied("payload", value, text);
      return utf8.encode(schema === undefined ? text : validated(text));
    },
    decode(data) {
      const received = parse(data);
      if (!validate) {
        return received;
      }
      const { value, complaint, cause } = checked(received, validationBudget(data.length));
      if (complaint !== undefined) {
        throw new Error(complaint, cause === undefined ? undefined : { cause });
      }
      if (hasDefaults) {
        detachDefaults(received, value);
      }
      return value;
    },
    ...(schema !== undefined &&
      !validate && {
        warning(one, hears) {
          let isTold = false;
          return {
            ...one,
            decode(data) {
              const value = parse(data);
              // A Standard Schema's check may change its input.
              const complaint = isTold ? undefined : quickComplaint(checked, standard ? parse(data) : value);
              if (complaint !== undefined) {
                isTold = true;
                hears(
                  "MESSAGE_INVALID",
                  `does not fit schema ${subject}, and is delivered all the same; "validate: true" refuses such messages: ${complaint}`,
                );
              }
              return value;
            },
          };
        },
      }),
  };
}

/** A check that only serves a warning gives up early, and never fails the message. */
function quickComplaint(check: Check, value: unknown): string | undefined {
  try {
    return check(value, warningBudget()).complaint;
  } catch (error) {
    if (error instanceof LimitError || isStackOverflow(error)) {
      return undefined;
    }
    throw error;
  }
}

function withReferences(schema: object | string, references: Readonly<Record<string, object>>): object | string {
  const find = (url: string, root: string) =>
    Object.entries(references).find(
      ([name, one]) => Object(one).$id === url || (URL.canParse(name, root) && new URL(name, root).href === url),
    )?.[1];
  return bundleJson(parsedOrThrow(textOf(schema)), "schema:/the/folder/of/it", find) ?? schema;
}

/** The schema's text, when it is one. */
function textOf(schema: unknown): string {
  const text = typeof schema === "string" ? schema : stringify(schema, false);
  const parsed = parsedOrThrow(text);
  if (typeof parsed !== "boolean" && (typeof parsed !== "object" || parsed === null || Array.isArray(parsed))) {
    throw new TypeError(`"schema" must be a JSON Schema, an object or its text`);
  }
  // Throws for what cannot be followed.
  forValidator(parsed);
  return text;
}

function parsedOrThrow(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch (cause) {
    throw withDetails(new TypeError(`"schema" is not JSON: ${(cause as Error).message}`, { cause }), {
      options: ["schema"],
    });
  }
}

/** `allowsBigints`: they become strings of digits, which a Standard Schema can convert back. */
function stringify(value: unknown, allowsBigints: boolean): string {
  let text: string | undefined;
  try {
    text = JSON.stringify(value);
  } catch (cause) {
    if (isStackOverflow(cause)) {
      throw tooDeep();
    }
    if (!allowsBigints || !/bigint/i.test((cause as Error).message)) {
      throw new TypeError(`"payload" cannot be written as JSON: ${(cause as Error).message}`, { cause });
    }
    text = textWithBigints(value);
  }
  if (text === undefined) {
    throw new TypeError(`"payload" cannot be written as JSON: it is ${typeof value}`);
  }
  return text;
}

async function loadCheck(definition: string): Promise<Check> {
  const library = await loadJsonSchemaLibrary();
  try {
    const complaintOf = jsonSchemaValidator(library, definition);
    return (value, budget) => ({ value, complaint: complaintOf(value, budget) });
  } catch (cause) {
    throw withDetails(new TypeError(`"schema" is no JSON Schema: ${(cause as Error).message}`, { cause }), {
      options: ["schema"],
    });
  }
}
