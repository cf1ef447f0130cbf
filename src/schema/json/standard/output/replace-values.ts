import { classOf } from "../../../../lib/cross-realm.ts";
import { isContainer, memberOf, valueAt } from "../values.ts";
import type { Census } from "./census.ts";
import { type Edit, overlapping } from "./edits.ts";
import { isPublic, type Publication } from "./publication.ts";
import type { Trial } from "./trials.ts";

const unrepeatable =
  "a transform keeps this member's name and type, but changes or rejects its own result; convert the value before send(), or give the result another name. A renamed member is stored in full, so transform a secret before send()";

/**
 * Publishes the values that a transform has changed in place, such as masks. Consumers apply the transform again, so it
 * must leave its own result alone. Returns whether the whole output has replaced the message.
 */
export function replaceValues(publication: Publication): boolean {
  const { trials, changes, rejection } = publication;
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
  const culprit = paths.find(overlapping(trial.failures));
  throw rejection(culprit ?? paths[0] ?? [], unrepeatable);
}

/**
 * A value travels as it was passed if the schema has only moved another one to its place, or if it is one of a closed
 * set. That hides nothing, and cannot be applied twice by mistake if its result is no valid input.
 */
function chooseEdits(publication: Publication): readonly Edit[] {
  const { source, changes, census, trials } = publication;
  const isClosed = (value: unknown) => !Array.isArray(value) && isPublic(publication, value);
  const essential = changes.replaced.filter(
    ({ path, value }) => hasNewValue(census, valueAt(source, path), value) && !isClosed(valueAt(source, path)),
  );
  if (essential.length === changes.replaced.length) {
    return essential;
  }
  const isInvalid = ({ candidate }: Trial) => candidate.violation !== undefined;
  return isInvalid(trials.tryOutput([])) || isInvalid(trials.try(changes.replaced)) ? essential : changes.replaced;
}

/** Whether a member has kept its name and type, and has a value that the input lacks. Items may have moved. */
function hasNewValue(census: Census, before: unknown, after: unknown): boolean {
  const differs = (forms: readonly unknown[], value: unknown): boolean => {
    const similar = forms.filter((form) => classOf(form) === classOf(value));
    if (similar.length === 0 || !isContainer(value)) {
      return similar.length > 0 && !census.isFromInput(value);
    }
    if (Array.isArray(value)) {
      const items = onePerShape(similar.flat());
      return value.some((item) => differs(items, item));
    }
    return Object.entries(value).some(([key, member]) =>
      differs(
        similar.map((form) => memberOf(form, key)),
        member,
      ),
    );
  };
  return differs([before], after);
}

function onePerShape(items: readonly unknown[]): unknown[] {
  const shapeOf = (item: unknown) =>
    isContainer(item) ? String(Object.entries(item).map(([key, member]) => [key, classOf(member)])) : classOf(item);
  return [...new Map(items.map((item) => [shapeOf(item), item])).values()];
}
