// What the client knows about a built-in schema beyond the public `Schema` interface.

import type { Comparator } from "./definitions.ts";
import type { PayloadDecoder, Schema } from "./schema.ts";

/** Each part describes the function of the same name, and no longer applies once a wrapper replaces that function. */
export interface SchemaInternals {
  readonly encode?: {
    /** Checks the size before it validates, because validation is too costly for a payload that cannot be sent. */
    readonly encodeWithin?: (payload: unknown, maxBytes: number) => Uint8Array;
    /** A codec that needs no `prepare`, and whose round trip copies a value. */
    readonly snapshot?: Pick<Schema<unknown>, "subject" | "encode" | "decode">;
    /** Lists the reasons why a registered definition is certain to reject every message. */
    readonly findRejections?: ((registered: string) => string[]) | undefined;
    /** Throws if the schema can only be used for reading. */
    readonly checkWritable?: () => void;
  };
  readonly compare?:
    | (Pick<Comparator, "cautious" | "misreads"> & { readonly generated?: GeneratedDefinition | undefined })
    | undefined;
  readonly decodeWith?: {
    /** The `decode` that `decodeWith` stands in for. */
    readonly decode?: PayloadDecoder<unknown>["decode"];
    readonly needOf?: (payload: Uint8Array) => WriterSchemaNeed;
  };
}

/** A definition that a schema library has generated. Another release may write the same schema differently. */
export interface GeneratedDefinition {
  readonly definition: string;
  /** Whether a registered definition comes from the same schema, including its descriptions and defaults. */
  isUnchanged(registered: string): boolean;
  /** Returns a form whose outline brokers can compare with `latest`. A definition that the application has passed has none. */
  readonly withSharedOutline: ((latest: string) => string | undefined) | undefined;
}

/** Whether decoding a payload needs the registered schema of its writer. An optional one only checks the result. */
export type WriterSchemaNeed = "none" | "optional" | "required";

type Part = keyof SchemaInternals;
type Functions = { readonly [P in Part]?: object | undefined };

/** A registered symbol, so that a schema works with another copy of this package. */
const internalsKey: unique symbol = /* @__PURE__ */ Symbol.for("@danube-messaging/client/schema-internals");

/**
 * Attaches the record to the functions that it describes, and not to the schema, so that a wrapper inherits exactly the
 * parts whose functions it reuses.
 */
export function withInternals<S extends Schema<never, unknown>>(schema: S, internals: SchemaInternals): S {
  for (const part of Object.keys(internals) as Part[]) {
    if (schema[part]) {
      Object.assign(schema[part], { [internalsKey]: internals });
    }
  }
  return schema;
}

/** Returns `undefined` if the schema's function is a custom one. */
export function internalsOf<P extends Part>(schema: Functions, part: P): SchemaInternals[P] | undefined {
  return (schema[part] as { [internalsKey]?: SchemaInternals } | undefined)?.[internalsKey]?.[part];
}

/** Whether a schema reuses a built-in `decodeWith`, but replaces the `decode` that goes with it. */
export function replacesOnlyDecode(schema: PayloadDecoder<unknown> | undefined): schema is PayloadDecoder<unknown> {
  const original = schema && internalsOf(schema, "decodeWith");
  return original !== undefined && original.decode !== schema?.decode;
}
