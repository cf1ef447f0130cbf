import { type Budget, createValidationBudget } from "../../../limits.ts";
import { type Check, createStandardCheck, type StandardSchema, vendorOf } from "../standard-schema.ts";
import { copyContainers } from "../values.ts";
import { type ArkNode, arkStripper } from "./arktype.ts";
import { probingStripper } from "./probe.ts";
import { type CheckPart, deferred, type Stripper, strip } from "./strippers.ts";
import { valibotStripper } from "./valibot.ts";
import { type ZodNode, zodStripper } from "./zod.ts";

/**
 * Returns parsed JSON without the members that the schema strips, and leaves its argument unchanged. `measure` returns
 * the size of that JSON, and is called before any part of it is validated.
 */
export type Strip = (json: unknown, measure: () => number) => unknown;

export function createStrip(schema: StandardSchema, mayBeRecursive: boolean): Strip {
  const stripper = deferred(() => stripperOf(schema));
  const checks = new WeakMap<StandardSchema, Check>();
  return (json, measure) => {
    let budget: Budget | undefined;
    let size: number | undefined;
    const checkPart: CheckPart = (part, value) => {
      size ??= measure();
      budget ??= createValidationBudget(size);
      const check = checks.get(part) ?? createStandardCheck(part, mayBeRecursive);
      checks.set(part, check);
      return check(copyContainers(value), size, budget);
    };
    return strip(stripper, json, checkPart);
  };
}

function stripperOf(schema: StandardSchema): Stripper {
  if ("_zod" in schema) {
    return zodStripper(schema as ZodNode);
  }
  if (vendorOf(schema) === "arktype" && "internal" in schema) {
    return arkStripper(schema.internal as ArkNode);
  }
  return vendorOf(schema) === "valibot" ? valibotStripper(schema) : probingStripper(schema, undefined);
}
