import { valueAt } from "../values.ts";
import { type Edit, overlaps } from "./edits.ts";
import { isPublic, type Publication } from "./publication.ts";
import type { Trial } from "./trials.ts";

const unrepeatable =
  "a transform keeps this member's name and type, but changes or rejects its own result; give the result another name, or convert the value outside the schema";

/**
 * Publishes the values that a transform has changed in place, such as masks. Consumers apply the transform again, so it
 * must leave its own result alone. Returns whether the whole output has replaced the message.
 */
export function replaceValues(publication: Publication): boolean {
  const { trials, changes, refuse } = publication;
  const edits = chooseEdits(publication);
  if (edits.length === 0) {
    return false;
  }
  const paths = edits.map(({ path }) => path);
  const trial = trials.try(edits, paths);
  if (trials.keep(trial.failures.length > 0 && trials.passesAtOnce(trial) ? { ...trial, failures: [] } : trial)) {
    return false;
  }
  // The edits may be valid only together with a renaming, as in an upcast.
  if (trials.keep(trials.tryOutput(changes.replaced.map(({ path }) => path)))) {
    return true;
  }
  const culprit = paths.find((path) => trial.failures.some((failure) => overlaps(path, failure)));
  throw refuse(culprit ?? paths[0] ?? [], unrepeatable);
}

/**
 * A value travels as it was passed if the schema has only moved another one to its place, or if it is one of a closed
 * set. That hides nothing, and cannot be applied twice by mistake if its result is no valid input.
 */
function chooseEdits(publication: Publication): readonly Edit[] {
  const { source, changes, census, trials } = publication;
  const isClosed = (value: unknown) => !Array.isArray(value) && isPublic(publication, value);
  const essential = changes.replaced.filter(
    ({ path, value }) => !census.isFromInput(value) && !isClosed(valueAt(source, path)),
  );
  if (essential.length === changes.replaced.length) {
    return essential;
  }
  const isInvalid = ({ candidate }: Trial) => candidate.violation !== undefined;
  return isInvalid(trials.tryOutput([])) || isInvalid(trials.try(changes.replaced)) ? essential : changes.replaced;
}
