// Builds the comparisons of a JSON schema with a registered one, which depend on where its definition comes from.

import { type Comparator, isSameDefinition } from "../definitions.ts";
import type { GeneratedDefinition } from "../internals.ts";
import { areEquivalent } from "./equivalence.ts";
import { findJsonIncompatibilities } from "./evolution.ts";
import { ignoringGeneratorQuirks, withoutGeneratorQuirks } from "./generator-quirks.ts";
import { withSharedOutline } from "./outline.ts";
import { withoutOutline } from "./outline-link.ts";
import { findJsonRejections } from "./rejections.ts";
import { isAlwaysStripped } from "./stripped-members.ts";
import { findUndescribedChanges } from "./undescribed-rules.ts";

interface Origin {
  readonly definition: string | undefined;
  /** The library's own JSON Schema, which may have been registered by hand. */
  readonly uncorrected: string | undefined;
  readonly isZod: boolean;
}

export function createComparator({
  definition,
  uncorrected,
  isZod,
  isStandard,
}: Origin & { isStandard: boolean }): Comparator {
  // The corrections are not incompatible with a version that lacks them.
  const toUncorrected = (text: string) => (text === definition ? (uncorrected ?? text) : text);
  const compare: Comparator = (reader, writer) => {
    const found = findJsonIncompatibilities(reader, writer);
    const foundUncorrected =
      found.length > 0 && uncorrected !== undefined
        ? findJsonIncompatibilities(toUncorrected(reader), toUncorrected(writer))
        : found;
    return foundUncorrected.length < found.length ? foundUncorrected : found;
  };
  // Only a library applies rules beyond the definition.
  const cautious: Comparator | undefined = isStandard
    ? (reader, writer) => findUndescribedChanges(reader, writer, isZod)
    : undefined;
  return Object.assign(isZod || isStandard ? ignoringGeneratorQuirks(compare) : compare, { cautious });
}

export function createEquivalenceCheck({
  definition,
  uncorrected = definition,
  isZod,
}: Origin & { definition: string }): (registered: string) => boolean {
  return (registered) => areEquivalent(definition, registered, isZod) || areEquivalent(uncorrected, registered, isZod);
}

/** `plain` is the definition without its outline, if the client has generated it. */
export function describeGenerated(definition: string, plain: string | undefined, isZod: boolean): GeneratedDefinition {
  const normalize = isZod ? withoutGeneratorQuirks : withoutOutline;
  return {
    definition,
    isUnchanged: (registered) => isSameDefinition(normalize(definition), normalize(registered)),
    withSharedOutline: plain === undefined ? undefined : (latest) => withSharedOutline(plain, latest),
  };
}

/** `enforced` is the definition that every message of `schema` satisfies, if there is one. */
export function createRejectionCheck(schema: unknown, enforced = "{}"): (registered: string) => string[] {
  return (registered) => findJsonRejections(registered, enforced, (path) => isAlwaysStripped(schema, path));
}
