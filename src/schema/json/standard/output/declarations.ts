import { stringifyWithBigints } from "../../../../lib/json.ts";
import { foldText } from "./shown-strings.ts";

/** What a library's JSON Schema says about members. They are known by name only, wherever they occur. */
export interface Declarations {
  /** The names of optional members, each with the JSON texts of its constant defaults. */
  readonly optional: ReadonlyMap<string, readonly string[]>;
  readonly required: ReadonlySet<string>;
  /** The values of all enums and literals. They are part of the schema, and so cannot be secret. */
  readonly literals: ReadonlySet<unknown>;
  /** The strings among them, as {@link foldText} returns them. */
  readonly foldedLiterals: ReadonlySet<string>;
}

/** `definition` is `undefined` if the library provides no JSON Schema. `enumValues` are those known from elsewhere. */
export function findDeclarations(definition: unknown, enumValues: Iterable<unknown> = []): Declarations {
  const found = { optional: new Map<string, string[]>(), required: new Set<string>(), literals: new Set(enumValues) };

  function visit(node: unknown): void {
    if (typeof node !== "object" || node === null) {
      return;
    }
    const { properties, required, enum: values, const: value } = node as Record<string, unknown>;
    for (const [name, property] of Object.entries(properties ?? {})) {
      if (Array.isArray(required) && required.includes(name)) {
        found.required.add(name);
      } else {
        const constant = stringifyWithBigints(Object(property).default) ?? [];
        found.optional.set(name, (found.optional.get(name) ?? []).concat(constant));
      }
    }
    for (const literal of [Array.isArray(values) ? values : [], value ?? []].flat()) {
      found.literals.add(literal);
    }
    Object.values(node).forEach(visit);
  }

  visit(definition);
  const texts = [...found.literals].filter((literal) => typeof literal === "string");
  return { ...found, foldedLiterals: new Set(texts.map(foldText)) };
}
