import { classOf } from "../../../../lib/cross-realm.ts";
import { isRawJson } from "../../../../lib/json.ts";
import { entryFor, type Location } from "../as-passed.ts";
import { toSimpleJsonForm } from "../json-form.ts";
import { Fallback } from "../strip/fallback.ts";
import { isContainer, memberOf, ownMember, type Path, valueAt } from "../values.ts";
import { type Edit, overlapping } from "./edits.ts";
import type { Publication } from "./publication.ts";
import { findMissingStrings, foldText } from "./shown-strings.ts";

/** A string that the message has as it was passed, and that the output does not have in the same place. */
interface Suspect {
  readonly text: string;
  readonly location: Location;
}

/** Rejects a message that would store a string which consumers never see, because it may be a secret. */
export function checkUnseenStrings(publication: Publication): void {
  const { census, trials, rejection } = publication;
  const unseen = findUnseen(publication);
  if (!unseen[0]) {
    return;
  }
  // The output may have a value in its place that can be sent instead, as for a `catch` that the client cannot see.
  const edits = findReplacements(publication, unseen);
  const trial = edits && census.isOutputVisible ? trials.try(edits, [[]]) : undefined;
  if (trial && trials.keep(trial)) {
    return;
  }
  const hasFailed = overlapping(trial?.failures ?? []);
  const named = unseen.find((suspect) => hasFailed(pathOf(suspect))) ?? unseen[0];
  throw rejection(
    pathOf(named),
    "the schema's output does not contain this string, but the message would store it; transform a secret before send(), " +
      `or pass asPassed: [${JSON.stringify(entryFor(named.location))}] to json(). A listed member is stored in full`,
  );
}

const pathOf = ({ location }: Suspect): Path => location.map(String);

function findUnseen(publication: Publication): Suspect[] {
  const { sent, declarations, trials } = publication;
  const suspects = findSuspects(publication);
  if (suspects.length === 0) {
    return suspects;
  }
  const texts = suspects.map(({ text }) => text);
  const missing = findMissingStrings(texts, trials.value, trials.candidate.value);
  return suspects.filter(
    (suspect) =>
      missing.has(suspect.text) &&
      !declarations.foldedLiterals.has(foldText(suspect.text)) &&
      // `source` may have a date or bigint as its string.
      !/^(Date|BigInt)$/.test(classOf(valueAt(sent, pathOf(suspect)))),
  );
}

function findSuspects({ source, fallbacks, trials, isListed }: Publication): Suspect[] {
  const suspects: Suspect[] = [];
  const location: (string | number)[] = [];

  function visit(stored: unknown, passed: unknown, shown: unknown, marks: unknown): void {
    if (stored === shown || marks instanceof Fallback) {
      return;
    }
    if (typeof stored === "string" && stored === passed && !isListed(location)) {
      suspects.push({ text: stored, location: [...location] });
    } else if (isContainer(stored) && isContainer(passed) && !isRawJson(stored)) {
      const parent = isContainer(shown) ? shown : undefined;
      for (const key of Array.isArray(stored) ? stored.keys() : Object.keys(stored)) {
        location.push(key);
        visit(stored[key], passed[key], parent?.[key], marks && memberOf(marks, key));
        location.pop();
      }
    }
  }

  visit(trials.value, source, trials.candidate.value, fallbacks);
  return suspects;
}

/** Returns the data of another type that the output has in the place of each string, or of the object around it. */
function findReplacements({ trials }: Publication, unseen: readonly Suspect[]): Edit[] | undefined {
  const edits = new Map<string, Edit>();
  for (const suspect of unseen) {
    const path: string[] = [];
    let value = trials.output;
    for (const key of pathOf(suspect)) {
      if (!isContainer(value) || Array.isArray(value) !== Array.isArray(valueAt(trials.value, path))) {
        break;
      }
      path.push(key);
      value = ownMember(value, key);
    }
    edits.set(JSON.stringify(path), { path, value });
  }
  const isOtherData = ({ path, value }: Edit) =>
    classOf(value) !== classOf(valueAt(trials.value, path)) && toSimpleJsonForm(value, true) !== undefined;
  return [...edits.values()].every(isOtherData) ? [...edits.values()] : undefined;
}
