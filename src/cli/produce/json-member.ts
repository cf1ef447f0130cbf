import { endOfString } from "../../lib/json.ts";

const blanks = /\s*/y;
const scalar = /[^\s,\]}]+/y;

/** The position of an object member or array element in JSON text. */
interface Member {
  readonly name: string;
  readonly from: number;
  /** The start and end of the value. */
  readonly value: number;
  readonly to: number;
}

/** Finds the member at `path` and its siblings. The text must be valid JSON and contain that member. */
function locate(text: string, path: readonly string[]): { members: Member[]; index: number } {
  let at = skip(text, 0, blanks);
  let members: Member[] = [];
  let index = -1;
  for (const step of path) {
    members = membersAt(text, at);
    // If a name occurs more than once, use the last occurrence, as JSON.parse does.
    index = members.findLastIndex(({ name }) => name === step);
    at = (members[index] as Member).value;
  }
  return { members, index };
}

/** Removes the member at `path` from JSON text, leaving the rest unchanged. */
export function withoutMember(text: string, path: readonly string[]): string {
  const { members, index } = locate(text, path);
  const { from, to } = members[index] as Member;
  const before = members[index - 1];
  const next = members[index + 1];
  return next ? text.slice(0, from) + text.slice(next.from) : text.slice(0, before?.to ?? from) + text.slice(to);
}

/** The source text of the value at `path`. */
export function memberText(text: string, path: readonly string[]): string {
  const { members, index } = locate(text, path);
  const { value, to } = members[index] as Member;
  return text.slice(value, to);
}

function membersAt(text: string, begin: number): Member[] {
  const members: Member[] = [];
  const isObject = text[begin] === "{";
  let at = skip(text, begin + 1, blanks);
  while (text[at] !== "}" && text[at] !== "]") {
    const from = at;
    let name = String(members.length);
    if (isObject) {
      const end = endOfString(text, from);
      name = JSON.parse(text.slice(from, end)) as string;
      // Skip the colon.
      at = skip(text, skip(text, end, blanks) + 1, blanks);
    }
    const to = endOf(text, at);
    members.push({ name, from, value: at, to });
    at = skip(text, to, blanks);
    if (text[at] === ",") {
      at = skip(text, at + 1, blanks);
    }
  }
  return members;
}

function endOf(text: string, begin: number): number {
  if (text[begin] === '"') {
    return endOfString(text, begin);
  }
  if (text[begin] !== "{" && text[begin] !== "[") {
    return skip(text, begin, scalar);
  }
  let at = begin;
  let depth = 0;
  do {
    depth += "[{".includes(text[at] as string) ? 1 : "]}".includes(text[at] as string) ? -1 : 0;
    at = text[at] === '"' ? endOfString(text, at) : at + 1;
  } while (depth > 0);
  return at;
}

/** The index after the match of `pattern` at `at`, or `at` if it does not match. */
function skip(text: string, at: number, pattern: RegExp): number {
  pattern.lastIndex = at;
  return pattern.test(text) ? pattern.lastIndex : at;
}
