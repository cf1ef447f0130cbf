// Proves that a registered JSON Schema rejects every message of a producer. The proof stops the producer, so every doubt
// counts in its favour. In evolution.ts, every doubt counts against a change.

import { prefixWithPath } from "../value-path.ts";
import { type Alternative, expandAlternatives, parseDefinition, schemasOf, valuesOf } from "./evolution-schema.ts";
import { allowsType, describeTypes, enumValuesOf, typeOf, typesOf } from "./evolution-values.ts";

type Path = readonly string[];

/**
 * Lists the members that `reader` requires and the writer never sends, and the types that it requires and the writer
 * never has. The list is empty unless they affect every message.
 *
 * @param isStripped Whether the writer removes a member before it publishes, although its definition allows it.
 */
export function findJsonRejections(reader: string, writer: string, isStripped: (path: Path) => boolean): string[] {
  const ids = new Map<unknown, number>();
  const idOf = (schema: unknown) => ids.get(schema) ?? ids.set(schema, ids.size).size - 1;
  /** The pairs that may accept a message, or are being compared. Skipping them lets recursive schemas terminate. */
  const unproven = new Set<string>();

  function compare(readerSchemas: unknown[], writerSchemas: unknown[], path: Path): string[] {
    const key = `${readerSchemas.map(idOf)} ${writerSchemas.map(idOf)}`;
    if (unproven.has(key)) {
      return [];
    }
    unproven.add(key);
    const readers = expandAlternatives({ allOf: readerSchemas });
    const reasons: string[] = [];
    for (const written of expandAlternatives({ allOf: writerSchemas })) {
      for (const type of enumValuesOf(written)?.map(typeOf) ?? typesOf(written)) {
        const found = compareType(readers, written, type, path);
        if (found.length === 0) {
          return [];
        }
        reasons.push(...found);
      }
    }
    unproven.delete(key);
    return [...new Set(reasons)];
  }

  function compareType(readers: Alternative[], written: Alternative, type: string, path: Path): string[] {
    // A number may be an integer.
    const candidates = readers.filter((read) => allowsType(read, type === "number" ? "integer" : type));
    if (candidates.length === 0 && readers.length > 0) {
      const expected = [...new Set(readers.map(describeTypes))].join(" or ");
      return [prefixWithPath(path.join("."), `written as ${type}, read as ${expected}`)];
    }
    const reasons = type === "object" ? candidates.map((read) => compareMembers(read, written, path)) : [];
    // Report the closest alternative, which is probably the intended one.
    return reasons.sort((a, b) => a.length - b.length)[0] ?? [];
  }

  function compareMembers(read: Alternative, written: Alternative, path: Path): string[] {
    // A definition of a library's output requires the members with a default, but its consumers fill them in.
    const hasDefault = (name: string) =>
      expandAlternatives({ allOf: declarationsOf(read, name) }).some(
        (member) => valuesOf(member, "default").length > 0,
      );
    const needed = requiredOf(read).filter((name) => !hasDefault(name));
    return [...new Set([...needed, ...requiredOf(written)])].flatMap((name) => {
      const memberPath = [...path, name];
      const writerSchemas = written.flatMap((constraints) => schemasOf(constraints, name));
      return needed.includes(name) && (writerSchemas.includes(false) || isStripped(memberPath))
        ? [prefixWithPath(memberPath.join("."), "required, but never sent")]
        : compare(declarationsOf(read, name), writerSchemas, memberPath);
    });
  }

  return compare([parseDefinition(reader)], [parseDefinition(writer)], []);
}

function requiredOf(alternative: Alternative): string[] {
  return valuesOf<string[]>(alternative, "required").flat();
}

/** Ignores `additionalProperties`, because consumers may strip the members that a closed definition does not list. */
function declarationsOf(alternative: Alternative, name: string): unknown[] {
  return alternative.flatMap(({ properties = {} }) => (Object.hasOwn(properties, name) ? [properties[name]] : []));
}
