import { JsonTokens } from "../../lib/json-tokens.ts";

/** The position of an object member or array element in JSON text. */
interface Member {
  readonly name: string;
  readonly from: number;
  /** The start and end of the value. */
  readonly valueStart: number;
  readonly to: number;
}

/** Finds the member at `path` and its siblings. The text must be valid JSON and contain that member. */
function locate(text: string, path: readonly string[]): { members: Member[]; index: number } {
  let offset = 0;
  let members: Member[] = [];
  let index = -1;
  for (const segment of path) {
    members = membersAt(text, offset);
    // If a name occurs more than once, use the last occurrence, as JSON.parse does.
    index = members.findLastIndex(({ name }) => name === segment);
    offset = (members[index] as Member).valueStart;
  }
  return { members, index };
}

/** Removes the member at `path` from JSON text, leaving the rest unchanged. */
export function withoutMember(text: string, path: readonly string[]): string {
  const { members, index } = locate(text, path);
  const { from, to } = members[index] as Member;
  const previous = members[index - 1];
  const next = members[index + 1];
  return next ? text.slice(0, from) + text.slice(next.from) : text.slice(0, previous?.to ?? from) + text.slice(to);
}

/** The source text of the value at `path`. */
export function memberText(text: string, path: readonly string[]): string {
  const { members, index } = locate(text, path);
  const { valueStart, to } = members[index] as Member;
  return text.slice(valueStart, to);
}

function membersAt(text: string, start: number): Member[] {
  const members: Member[] = [];
  const tokens = new JsonTokens(text, start);
  const isObject = tokens.next() === "{";
  tokens.next();
  while (tokens.depth > 0) {
    const { from } = tokens;
    const name = isObject ? (JSON.parse(tokens.text) as string) : String(members.length);
    if (isObject) {
      // Skip the name and the colon.
      tokens.next();
      tokens.next();
    }
    const valueStart = tokens.from;
    while (tokens.depth > 1) {
      tokens.next();
    }
    members.push({ name, from, valueStart, to: tokens.to });
    if (tokens.next() === ",") {
      tokens.next();
    }
  }
  return members;
}
