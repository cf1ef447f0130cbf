import { utf8 } from "../../lib/bytes.ts";
import { checkBoolean } from "../../lib/check.ts";
import { withDetails } from "../../lib/error-details.ts";
import { checkNothingEmptied, parseJson, textWithBigints } from "../../lib/json.ts";
import { earlierDefinitions } from "../definitions.ts";
import { rejected, snapshots } from "../encode.ts";
import { isStackOverflow, LimitError, stackLimit, validationBudget, warningBudget } from "../limits.ts";
import { checkSchemaArguments, type Schema, type SchemaOptions } from "../schema.ts";
import { forValidator } from "./definition.ts";
import { sameMeaning } from "./equivalence.ts";
import { jsonFaults } from "./evolution.ts";
import { bundleJson } from "./references.ts";
import { detachDefaults, mayHaveDefaults, withGeneratedDefaults } from "./standard/defaults.ts";
import { generateDefinition, hasAmbiguousUnion, uncorrectedDefinition } from "./standard/generate-definition.ts";
import { isPreserved, simpleJsonForm } from "./standard/json-form.ts";
import { describeAlteration } from "./standard/round-trip.ts";
import { type Check, isStandardSchema, type StandardSchema, standardCheck } from "./standard/standard-schema.ts";
import { jsonSchemaValidator, loadJsonSchemaLibrary } from "./validator.ts";

/** Options for {@link json}. */
export interface JsonOptions extends SchemaOptions {
  /**
   * The JSON Schema, as an object or a JSON string. This schema is stored in the registry. The producer validates each
   * message before sending it and applies the same rules as the broker. Validation requires the `@cfworker/json-schema`
   * package.
   *
   * - `$schema` selects draft 4, 6, 7, 2019-09 or 2020-12. Default: 2020-12.
   * - `format` is checked only in draft 7 and earlier.
   * - Every `$ref` must resolve within the schema or `references`.
   *
   * You can also pass a [Standard Schema](https://standardschema.dev) from Zod, Valibot, ArkType or another library.
   * That library then validates messages, and `@cfworker/json-schema` is not required.
   *
   * If this option is omitted, any JSON value can be sent. In that case, a new subject is registered with a schema that
   * allows any value.
   */
  schema?: object | string | undefined;
  /**
   * The external schemas that `$ref` refers to. Each key is a relative path or a URL. The client bundles these schemas
   * into the definition that it registers.
   */
  references?: Readonly<Record<string, object>> | undefined;
  /**
   * The JSON Schema to register when `schema` is a Standard Schema. Default: the JSON Schema that the validation
   * library generates, if any. For example, Zod 4.2 or later can generate one.
   */
  jsonSchema?: object | string | undefined;
  /**
   * Whether consumers validate messages against `schema`. Producers always validate messages.
   *
   * - `true`: a message that does not match fails to decode with `SCHEMA_REJECTED`. It is handled like invalid JSON.
   * - `false`: a message that does not match is still delivered. The first mismatch emits a `MESSAGE_INVALID` warning.
   *
   * Default: `true` for a Standard Schema, otherwise `false`.
   */
  validate?: boolean | undefined;
}

const decoder = /* @__PURE__ */ new TextDecoder("utf-8", { fatal: true });

/**
 * Creates a JSON schema from a Standard Schema, such as a Zod schema. The TypeScript types are inferred. `send` accepts
 * the schema's input type, and consumers receive its output type.
 *
 * @throws `TypeError` if the subject or an option is invalid. Also thrown if the schema validates asynchronously.
 *
 * @example
 * ```ts
 * const schema = json("orders-value", { schema: z.object({ id: z.string(), total: z.number() }) });
 * ```
 */
export function json<In, Out>(
  subject: string,
  options: JsonOptions & { schema: StandardSchema<In, Out>; validate?: true | undefined },
): Schema<In, Out>;
/**
 * Creates a JSON schema from a Standard Schema. Only the producer validates messages. Consumers receive the parsed JSON
 * without validation or transforms.
 */
export function json<In>(
  subject: string,
  options: JsonOptions & { schema: StandardSchema<In, unknown>; validate: false },
): Schema<In>;
/**
 * Creates a JSON schema. Its type in the registry is `json_schema`. `T` is the type of the values that `send` accepts.
 *
 * `send` rejects with:
 *
 * - `SCHEMA_REJECTED` if the value does not match the schema.
 * - A `TypeError` if JSON cannot represent the value. Examples are a bigint, a function and `undefined`.
 * - A `TypeError` if serialization would reduce the value to `{}`. Examples are a `Map`, a `Blob` and a promise.
 *
 * @throws `TypeError` if the subject or an option is invalid.
 *
 * @example
 * ```ts
 * const schema = json<{ id: string }>("orders-value", {
 *   schema: { type: "object", properties: { id: { type: "string" } }, required: ["id"] },
 * });
 * const producer = await danube.createProducer({ topic: "/default/orders", schema });
 * await producer.send({ id: "o-1" });
 * ```
 */
export function json<T = unknown>(subject: string, options?: JsonOptions): Schema<T>;
export function json(
  subject: string,
  { schema, jsonSchema, references, validate = isStandardSchema(schema), ...options }: JsonOptions = {},
): Schema<unknown> {
  checkSchemaArguments(subject, options, ["schema", "jsonSchema", "references", "validate"]);
  checkBoolean("validate", validate);
  if (validate && schema === undefined) {
    throw new TypeError(`"validate" requires "schema"`);
  }
  const standard = isStandardSchema(schema) ? schema : undefined;
  if (jsonSchema !== undefined && !standard) {
    throw new TypeError(`"jsonSchema" requires "schema" to be a Standard Schema`);
  }
  const given = standard ? (jsonSchema ?? generateDefinition(standard)) : schema;
  const definition = given === undefined ? undefined : textOf(references ? withReferences(given, references) : given);
  const declared = standard && jsonSchema === undefined ? uncorrectedDefinition(standard) : undefined;
  const uncorrected = declared === undefined ? undefined : textWithBigints(declared);
  let check = standard && standardCheck(standard, (uncorrected ?? definition)?.includes('"$ref"') ?? true);
  const mayBeAmbiguous = declared === undefined || hasAmbiguousUnion([declared, given]);
  const hasDefaults = standard !== undefined && (declared === undefined || mayHaveDefaults(declared));
  const checked: Check = (value, budget) => {
    if (!check) {
      throw new TypeError(
        "the json() schema is not prepared; await its prepare() first (createProducer and subscribe do this automatically)",
      );
    }
    return check(value, budget);
  };
  const parse = (data: Uint8Array): unknown => parseJson(decoder.decode(data));

  function serialize(value: unknown): string {
    const text = stringify(value, standard !== undefined);
    checkNothingEmptied("payload", value, text);
    return text;
  }

  function encode(value: unknown): Uint8Array {
    return utf8.encode(schema === undefined ? serialize(value) : validated(value));
  }
  snapshots.set(encode, (value) => (standard ? parse(encode(value)) : JSON.parse(serialize(value))));

  /** Validates the message as consumers will see it, and returns its final text. */
  function validated(sent: unknown): string {
    const form = standard && simpleJsonForm(sent);
    const text = form ? JSON.stringify(form.value) : serialize(sent);
    const checkInput = (input: unknown) => checked(input, validationBudget(text.length));
    const input = form ? form.value : JSON.parse(text);
    const received = checkInput(input);
    let problem = received.complaint;
    const isIntact = form && (mayBeAmbiguous ? form.conversions.length === 0 : isPreserved(form, received.value));
    if (standard && (!isIntact || problem !== undefined)) {
      const receiveAgain = () => checkInput(JSON.parse(text));
      problem = describeAlteration({ schema: standard, sent, received, receiveAgain, check: checkInput }) ?? problem;
    }
    if (problem !== undefined) {
      throw rejected(subject, problem, received.cause);
    }
    const outputOf = (other: string) => checkInput(JSON.parse(other)).value;
    return hasDefaults ? withGeneratedDefaults(text, input, received.value, outputOf) : text;
  }

  return {
    subject,
    type: "json_schema",
    compare: uncorrected === undefined ? jsonFaults : comparisonWith(definition, uncorrected),
    // If the definition is omitted, any definition of an existing subject is accepted.
    ...(definition !== undefined && { definition }),
    ...(standard && definition !== undefined && { isSame: equivalenceTo(definition, uncorrected) }),
    ...options,
    async prepare() {
      if (definition !== undefined) {
        check ??= await loadCheck(definition);
      }
    },
    encode,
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
                  `does not match schema ${subject} but was delivered (set "validate: true" to reject such messages): ${complaint}`,
                );
              }
              return value;
            },
          };
        },
      }),
  };
}

/** Creates `compare` for a definition. Its corrections are not incompatible with a version that lacks them. */
function comparisonWith(definition: string | undefined, uncorrected: string): typeof jsonFaults {
  const asEarlier = (text: string) => (text === definition ? uncorrected : text);
  return (reader, writer) => {
    const faults = jsonFaults(reader, writer);
    const earlierFaults = faults.length > 0 ? jsonFaults(asEarlier(reader), asEarlier(writer)) : faults;
    return earlierFaults.length < faults.length ? earlierFaults : faults;
  };
}

/** Creates `isSame` for a definition, which an earlier release may have registered as `earlier`. */
function equivalenceTo(definition: string, earlier: string = definition): (registered: string) => boolean {
  const isSame = (registered: string) => sameMeaning(definition, registered) || sameMeaning(earlier, registered);
  earlierDefinitions.set(isSame, earlier);
  return isSame;
}

/**
 * Validates a value in order to emit a warning. Uses a small budget, and returns `undefined` if a limit is exceeded.
 */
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

/** Serializes and checks a JSON Schema. */
function textOf(schema: unknown): string {
  const text = typeof schema === "string" ? schema : stringify(schema, false);
  const parsed = parsedOrThrow(text);
  if (typeof parsed !== "boolean" && (typeof parsed !== "object" || parsed === null || Array.isArray(parsed))) {
    throw new TypeError(`"schema" must be a JSON Schema, as an object or a JSON string`);
  }
  // Throws for unsupported patterns and references.
  forValidator(parsed);
  return text;
}

function parsedOrThrow(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch (cause) {
    throw withDetails(new TypeError(`"schema" is not valid JSON: ${(cause as Error).message}`, { cause }), {
      options: ["schema"],
    });
  }
}

/**
 * Serializes a value as JSON. If `allowsBigints` is set, bigints are written as strings of digits, which are converted
 * back for a Standard Schema.
 */
function stringify(value: unknown, allowsBigints: boolean): string {
  let text: string | undefined;
  try {
    text = JSON.stringify(value);
  } catch (cause) {
    if (isStackOverflow(cause)) {
      throw new LimitError(stackLimit);
    }
    if (!allowsBigints || !/bigint/i.test((cause as Error).message)) {
      throw new TypeError(`"payload" cannot be serialized as JSON: ${(cause as Error).message}`, { cause });
    }
    text = textWithBigints(value);
  }
  if (text === undefined) {
    throw new TypeError(`"payload" cannot be serialized as JSON: received ${typeof value}`);
  }
  return text;
}

async function loadCheck(definition: string): Promise<Check> {
  const library = await loadJsonSchemaLibrary();
  try {
    const complaintOf = jsonSchemaValidator(library, definition);
    return (value, budget) => ({ value, complaint: complaintOf(value, budget) });
  } catch (cause) {
    throw withDetails(new TypeError(`"schema" is not a valid JSON Schema: ${(cause as Error).message}`, { cause }), {
      options: ["schema"],
    });
  }
}
