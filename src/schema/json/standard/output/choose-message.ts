// A producer publishes its schema's output, except that a member which a transform gives another name or type travels
// as it was passed. Libraries do not say what their functions do, so each step compares the input with the output, edits
// the input, and validates the result as a consumer would. Nothing is remembered from one message to the next.

import { isSameData } from "../values.ts";
import { Census } from "./census.ts";
import { findChanges } from "./changes.ts";
import { fillDefaults } from "./fill-defaults.ts";
import type { Publication } from "./publication.ts";
import { removeMembers } from "./remove-members.ts";
import { replaceValues } from "./replace-values.ts";
import { checkRemainingMembers, mayRename } from "./required-members.ts";
import { type Delivered, Trials, type Validator } from "./trials.ts";

export interface SentValue extends Pick<Publication, "source" | "isStripped" | "declarations" | "rejection"> {
  /** The valid message for `source`. */
  readonly original: Delivered;
  /** Returns a copy of `source` that marks the values which a `catch` replaces. */
  markFallbacks(): unknown;
}

/** Returns the message to publish, or throws the rejection. */
export function chooseMessage(validator: Validator, sent: SentValue): Delivered {
  const { source, original } = sent;
  if (isSameData(source, original.value)) {
    return original;
  }
  const changes = findChanges(source, original.value, sent.markFallbacks());
  if (Object.values(changes).every(({ length }) => length === 0)) {
    return original;
  }
  const trials = new Trials(validator, source, original);
  const publication: Publication = {
    ...sent,
    changes,
    trials,
    census: new Census(source, original.value, changes.converted),
  };
  fillDefaults(publication);
  const mayHaveRemoved = changes.removed.length > 0 || changes.converted.length > 0;
  if (!replaceValues(publication) && mayHaveRemoved) {
    let isRenaming: boolean | undefined;
    const checkRenaming = () => (isRenaming ??= mayRename(publication));
    removeMembers(publication, checkRenaming);
    checkRemainingMembers(publication, checkRenaming);
  }
  return trials.candidate;
}
