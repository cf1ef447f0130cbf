// Edits to one node of a generated JSON Schema, shared by the corrections for each library.

import { astralCharacter } from "./portable-pattern.ts";

export type SchemaNode = Record<string, unknown>;

/** A change that the schema makes to a value before it checks further constraints. */
export type Normalization = "trim" | "case" | "other";

/** The keyword for constraints that describe a value but are not enforced. The CLI converts CSV cells by them. */
export const unenforcedKeyword = "x-unenforced";

const annotationKeywords = /^(\$schema|\$defs|id|title|description|default|examples|deprecated|readOnly)$/;

/** Replaces the constraints of a node, and keeps its annotations. */
function replaceConstraints(node: SchemaNode, constraints: SchemaNode): void {
  for (const keyword of Object.keys(node).filter((name) => !annotationKeywords.test(name))) {
    delete node[keyword];
  }
  for (const keyword of Object.keys(constraints).filter((name) => !annotationKeywords.test(name))) {
    node[keyword] = constraints[keyword];
  }
}

/** Makes a node accept any value. */
export function stopEnforcing(node: SchemaNode): void {
  const constraints = Object.entries(node).filter(([name]) => !annotationKeywords.test(name));
  if (constraints.some(([name]) => name !== unenforcedKeyword)) {
    replaceConstraints(node, { [unenforcedKeyword]: Object.fromEntries(constraints) });
  }
}

/**
 * Reduces a node to the constraints that held before a value was normalized, and those that hold either
 * way.
 */
export function keepInputConstraints(
  node: SchemaNode,
  inputConstraints: SchemaNode,
  steps: readonly Normalization[],
): void {
  const { minLength, maxLength } = node;
  replaceConstraints(node, inputConstraints);
  // Trimming never lengthens a string, and changing its case never shortens it.
  if (minLength && !steps.includes("other")) {
    node["minLength"] = steps.includes("case") ? (inputConstraints["minLength"] ?? 1) : minLength;
  }
  if (maxLength !== undefined && steps.every((step) => step === "case")) {
    node["maxLength"] = maxLength;
  }
}

/** Corrects `minLength`, which counts code points, for a library that counts an astral character as two. */
export function allowAstralLength(node: SchemaNode): void {
  const { minLength } = node;
  if (typeof minLength === "number" && minLength > 1) {
    node["minLength"] = Math.ceil(minLength / 2);
    node["anyOf"] ??= [{ minLength }, { pattern: astralCharacter }];
  }
}

/** Removes the properties that may be absent from `required`. */
export function makeOptional(node: SchemaNode, mayBeAbsent: (key: string) => boolean): void {
  if (Array.isArray(node["required"])) {
    node["required"] = node["required"].filter((key) => !mayBeAbsent(key));
  }
}

/** Lowers the `minItems` of a tuple whose last items may be absent. */
export function allowShortTuple<Item>(
  node: SchemaNode,
  items: readonly Item[],
  mayBeAbsent: (item: Item) => boolean,
): void {
  if (typeof node["minItems"] === "number" && node["minItems"] <= items.length) {
    node["minItems"] = Math.min(node["minItems"], items.map(mayBeAbsent).lastIndexOf(false) + 1);
  }
}
