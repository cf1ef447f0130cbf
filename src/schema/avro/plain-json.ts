import { argumentError } from "../../lib/error-details.ts";
import { stringifyAvroJson } from "./json.ts";
import { isTimeString, type Writer } from "./types.ts";
import { JsonValue, toAvroValue } from "./values.ts";

/**
 * Serializes a value returned by `toAvroValue` as JSON without union wrappers. Consumers select each branch from the
 * JSON alone, so this throws a `TypeError` if they would select another one.
 */
export function stringifyPlainJson(writer: Writer, value: unknown): string {
  const { text, branches } = stringifyWithBranches(writer, value);
  if (branches.length > 0) {
    const reread = toAvroValue(writer, new JsonValue(text, "plain"), false, Number.MAX_SAFE_INTEGER);
    const read = stringifyWithBranches(writer, reread).branches;
    const i = branches.findIndex((branch, n) => branch !== read[n]);
    if (i >= 0) {
      throw argumentError(
        `a union value of the branch ${branches[i]} would be read as ${read[i]}, because "plain-json" does not name branches; use another encoding`,
      );
    }
  }
  return text;
}

/**
 * Also lists the branches that consumers have to select. A number is the same in every branch that holds it exactly,
 * unless one of them decodes it to a time.
 */
function stringifyWithBranches({ type }: Writer, value: unknown): { text: string; branches: string[] } {
  const branches: string[] = [];
  const text = stringifyAvroJson(type, value, {
    isPlain: true,
    onBranch({ types }, name, member) {
      const isNumber = typeof member === "number" || typeof member === "bigint";
      if ((!isNumber || types.some(isTimeString)) && types.filter(({ typeName }) => typeName !== "null").length > 1) {
        branches.push(name);
      }
    },
  });
  return { text, branches };
}
