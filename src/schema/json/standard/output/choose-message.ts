// A producer publishes its schema's output, except that a member which a transform gives another name or type travels
// as it was passed, provided that the output has its strings. Libraries do not say what their functions do, so each step
// compares the input with the output, edits the input, and validates the result as a consumer would.
// Nothing is remembered from one message to the next.

import { isSameData } from "../values.ts";
import { Census } from "./census.ts";
import { findChanges } from "./changes.ts";
import { fillDefaults } from "./fill-defaults.ts";
import type { Publication } from "./publication.ts";
import { removeMembers } from "./remove-members.ts";
import { replaceInvalid } from "./replace-invalid.ts";
import { replaceValues } from "./replace-values.ts";
import { checkRemainingMembers, mayRename } from "./required-members.ts";
import { type Delivered, Trials, type Validator } from "./trials.ts";
import { checkUnseenStrings } from "./unseen-strings.ts";

export interface SentValue
  extends Pick<Publication, "sent" | "source" | "isStripped" | "declarations" | "isListed" | "rejection"> {
  /** The valid message for `source`. */
  readonly original: Delivered;
  /** Returns a copy of `source` that marks the values which a `catch` replaces. */
  markFallbacks(): unknown;
}

/** Returns the message to publish, or throws the rejection. */
export function chooseMessage(validator: Validator, passed: SentValue): Delivered {
  if (isSameData(passed.source, passed.original.value)) {
    return passed.original;
  }
  const fallbacks = passed.markFallbacks();
  const first = new Trials(validator, passed.source, passed.original);
  replaceInvalid({ fallbacks, trials: first, rejection: passed.rejection });
  // A generated fallback has changed the output, so the other steps start from this message.
  const { value: source, candidate: original } = first;
  const changes = findChanges(source, original.value, fallbacks);
  const trials = new Trials(validator, source, original);
  const publication: Publication = {
    ...passed,
    source,
    fallbacks,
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
  checkUnseenStrings(publication);
  return trials.candidate;
}
