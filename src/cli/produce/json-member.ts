import { JsonTokens } from "../../lib/json-tokens.ts";

/** The position of an object member or array element in JSON text. */
interface Member {
  readonly name: string;
  readonly from: number;
  /** The start and end of the value. */
  readonly valueStart: number;
  readonly to: number;
}

/** A member and its neighbors. The other siblings are not kept, because an array can have millions of elements. */
interface Location {
  readonly member: Member;
  readonly previous: Member | undefined;
  next?: Member;
}

/** Finds the member at `path`. The text must be valid JSON and contain that member. */
function locate(text: string, path: readonly string[]): Location {
  let found: Location | undefined;
  for (const segment of path) {
    let previous: Member | undefined;
    for (const member of membersAt(text, found?.member.valueStart ?? 0)) {
      // If a name occurs more than once, use the last occurrence, as JSON.parse does.
      if (member.name === segment) {
        found = { member, previous };
      } else if (found && found.member === previous) {
        found.next = member;
      }
      previous = member;
    }
  }
  return found as Location;
}

/** Removes the member at `path` from JSON text, leaving the rest unchanged. */
export function withoutMember(text: string, path: readonly string[]): string {
  const { member, previous, next } = locate(text, path);
  const { from, to } = member;
  return next ? text.slice(0, from) + text.slice(next.from) : text.slice(0, previous?.to ?? from) + text.slice(to);
}

/** The source text of the value at `path`. */
export function memberText(text: string, path: readonly string[]): string {
  const { valueStart, to } = locate(text, path).member;
  return text.slice(valueStart, to);
}

function* membersAt(text: string, start: number): Generator<Member> {
  const tokens = new JsonTokens(text, start);
  const isObject = tokens.next() === "{";
  tokens.next();
  for (let index = 0; tokens.depth > 0; index++) {
    const { from } = tokens;
    const name = isObject ? (JSON.parse(tokens.text) as string) : String(index);
    if (isObject) {
      // Skip the name and the colon.
      tokens.next();
      tokens.next();
    }
    const valueStart = tokens.from;
    while (tokens.depth > 1) {
      tokens.next();
    }
    yield { name, from, valueStart, to: tokens.to };
    if (tokens.next() === ",") {
      tokens.next();
    }
  }
}
