const blanks = /\s*/y;
const string = /"[^"\\]*(?:\\.[^"\\]*)*"/y;
const scalar = /[^\s,\]}]+/y;

/** A member of an object or an element of an array, in a text. */
interface Member {
  readonly name: string;
  readonly from: number;
  /** Where its value begins and ends. */
  readonly value: number;
  readonly to: number;
}

/** A text of JSON without the member that a path leads to, and otherwise as it is written. Both must be right. */
export function withoutMember(text: string, path: readonly string[]): string {
  let at = skip(text, 0, blanks);
  let members: Member[] = [];
  let index = -1;
  for (const step of path) {
    members = membersAt(text, at);
    // Of several of one name the last one counts, as for JSON.parse.
    index = members.findLastIndex(({ name }) => name === step);
    at = (members[index] as Member).value;
  }
  const { from, to } = members[index] as Member;
  const before = members[index - 1];
  const next = members[index + 1];
  return next ? text.slice(0, from) + text.slice(next.from) : text.slice(0, before?.to ?? from) + text.slice(to);
}

/** A member of an object as it is written, if there is one. The text must be right. */
export function memberText(text: string, name: string): string | undefined {
  const member = membersAt(text, skip(text, 0, blanks)).findLast((one) => one.name === name);
  return member && text.slice(member.value, member.to);
}

function membersAt(text: string, begin: number): Member[] {
  const members: Member[] = [];
  const isObject = text[begin] === "{";
  let at = skip(text, begin + 1, blanks);
  while (text[at] !== "}" && text[at] !== "]") {
    const from = at;
    let name = String(members.length);
    if (isObject) {
      const end = skip(text, from, string);
      name = JSON.parse(text.slice(from, end)) as string;
      // Behind the colon.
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
    return skip(text, begin, string);
  }
  if (text[begin] !== "{" && text[begin] !== "[") {
    return skip(text, begin, scalar);
  }
  let at = begin;
  let depth = 0;
  do {
    depth += "[{".includes(text[at] as string) ? 1 : "]}".includes(text[at] as string) ? -1 : 0;
    at = text[at] === '"' ? skip(text, at, string) : at + 1;
  } while (depth > 0);
  return at;
}

/** Where what a pattern matches at a place ends. */
function skip(text: string, at: number, pattern: RegExp): number {
  pattern.lastIndex = at;
  return pattern.test(text) ? pattern.lastIndex : at;
}
