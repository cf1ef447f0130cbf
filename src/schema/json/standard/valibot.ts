// Corrects the JSON Schema of `@valibot/to-json-schema` where it is stricter than Valibot.

import { classOf } from "../../../lib/cross-realm.ts";
import {
  allowShortTuple,
  keepInputConstraints,
  makeOptional,
  type Normalization,
  type SchemaNode,
  stopEnforcing,
} from "./constraints.ts";
import { toPortablePattern } from "./portable-pattern.ts";
import { accepts, type StandardSchema } from "./standard-schema.ts";
import { memberOf } from "./values.ts";

interface ValibotSchema extends StandardSchema {
  readonly entries?: Readonly<Record<string, ValibotSchema>>;
  readonly items?: readonly ValibotSchema[];
  readonly options?: readonly unknown[];
  readonly item?: ValibotSchema;
  readonly rest?: ValibotSchema;
  readonly key?: ValibotSchema;
  readonly value?: ValibotSchema;
  readonly wrapped?: ValibotSchema;
}

interface ValibotAction {
  readonly kind: string;
  readonly type: string;
  readonly requirement?: unknown;
}

/** The transformations that a pipe has applied so far, and the constraints that preceded them. */
const pipes = /* @__PURE__ */ new WeakMap<SchemaNode, { inputConstraints: SchemaNode; steps: Normalization[] }>();

export const valibotCorrections: object = { overrideAction, overrideSchema };

function overrideAction({
  valibotAction,
  jsonSchema: node,
}: {
  valibotAction: ValibotAction;
  jsonSchema: SchemaNode;
}): void {
  const { kind, type, requirement } = valibotAction;
  const pipe = pipes.get(node);
  if (kind === "transformation" && !["brand", "flavor", "readonly"].includes(type)) {
    const step = type.startsWith("trim") ? "trim" : /^to_(lower|upper)_case$/.test(type) ? "case" : "other";
    pipes.set(node, { inputConstraints: { ...node }, steps: [...(pipe?.steps ?? []), step] });
  } else if (pipe && kind === "validation") {
    keepInputConstraints(node, pipe.inputConstraints, pipe.steps);
  } else if (classOf(requirement) === "RegExp" && node["pattern"] === (requirement as RegExp).source) {
    node["pattern"] = toPortablePattern(requirement as RegExp);
  }
}

/** A schema with a fallback accepts any value. Its parent corrects it, because this hook is not called for a pipe. */
function overrideSchema({
  valibotSchema,
  jsonSchema: node,
}: {
  valibotSchema: ValibotSchema;
  jsonSchema: SchemaNode;
}): void {
  const { entries = {}, items, options = [], item, rest, key, value, wrapped } = valibotSchema;
  const branches = node["anyOf"] ?? node["allOf"];
  const parts = [
    [valibotSchema, node],
    [wrapped, node],
    [key, node["propertyNames"]],
    [item ?? rest ?? value, node["items"] ?? node["additionalProperties"]],
    ...Object.entries(entries).map(([name, entry]) => [entry, memberOf(node["properties"], name)]),
    ...(items ?? []).map((itemSchema, index) => [itemSchema, memberOf(node["prefixItems"], index)]),
    ...options.map((option, index) => [option, memberOf(branches, index)]),
  ];
  for (const [schema, part] of parts) {
    if (hasFallback(schema) && part) {
      stopEnforcing(part as SchemaNode);
    }
  }
  makeOptional(node, (name) => hasFallback(entries[name]));
  if (items) {
    allowShortTuple(node, items, (itemSchema) => accepts(itemSchema, undefined));
  }
}

function hasFallback(schema: unknown): boolean {
  return "fallback" in Object(schema);
}
