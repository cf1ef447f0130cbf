// Real brokers compile patterns in Rust. This module finds common syntax that Rust rejects, and accepts the rest.

const escapeSource = String.raw`\\[pPuUx]\{[^}]*\}|\\b\{[a-z-]+\}|\\[pPc].|\\x..|\\u.{4}|\\U.{8}|\\.?`;
const classToken = new RegExp(String.raw`${escapeSource}|\[:\^?[a-z]+:\]|\[\^?(?:\]|-*)|--|&&|~~|.`, "suy");
const outerToken = new RegExp(
  String.raw`${escapeSource}|\[\^?(?:\]|-*)|\(\?(?:<?[=!]|P?<[^>]*>|[a-zA-Z-]*:|[a-zA-Z-]+\))|\{\s*\d+\s*(?:,\s*\d*\s*)?\}|.`,
  "suy",
);

interface Token {
  readonly text: string;
  readonly isInClass: boolean;
}

/** Whether a real broker certainly fails to compile the pattern. */
export function isInvalidInRust(pattern: string): boolean {
  // Comments may contain anything.
  if (/\(\?(#|[a-zA-Z]*x)/.test(pattern)) {
    return false;
  }
  const tokens = tokenize(pattern);
  if (!tokens || !hasBalancedGroups(tokens) || tokens.some(isInvalidBackreference)) {
    return true;
  }
  // At the first lookaround or backreference, a more lenient parser takes over. It still checks ranges.
  const end = tokens.findIndex(({ text }) => /^(\(\?<?[=!]|\\\d)$/.test(text));
  return tokens.some((token, i) => (end < 0 || i < end || token.text === "-") && isInvalidToken(token, i, tokens));
}

/** Returns `undefined` if a class stays open. Unlike in JavaScript, classes nest, and `[]` does not close one. */
function tokenize(pattern: string): Token[] | undefined {
  const tokens: Token[] = [];
  let depth = 0;
  for (let index = 0; index < pattern.length;) {
    const isInClass = depth > 0;
    const expression = isInClass ? classToken : outerToken;
    expression.lastIndex = index;
    const [text] = expression.exec(pattern) as RegExpExecArray;
    tokens.push({ text, isInClass });
    depth += /^\[(?!:)/.test(text) ? 1 : isInClass && text === "]" ? -1 : 0;
    index += text.length;
  }
  return depth === 0 ? tokens : undefined;
}

function hasBalancedGroups(tokens: readonly Token[]): boolean {
  let depth = 0;
  for (const { text } of tokens.filter(({ text, isInClass }) => !isInClass && !text.startsWith("\\"))) {
    depth += Number(text.startsWith("(")) - Number(text.endsWith(")"));
    if (depth < 0) {
      return false;
    }
  }
  return depth === 0;
}

/** Rust has no octal escapes, so even `\0` counts as a backreference. */
function isInvalidBackreference({ text, isInClass }: Token, _: number, tokens: readonly Token[]): boolean {
  const isGroup = (token: Token) => !token.isInClass && /^\((.*>)?$/.test(token.text);
  return /^\\\d$/.test(text) && (isInClass || !tokens.some(isGroup));
}

function isInvalidToken({ text, isInClass }: Token, index: number, tokens: readonly Token[]): boolean {
  const textAt = (distance: number) => tokens[index + distance]?.text ?? "";
  const isUnknownEscape = /^\\[ceg-mopquxyCE-RTUVX-Z]?$/.test(text);
  const isSurrogate = /^\\u[dD][89a-fA-F]/.test(text);
  if (isUnknownEscape || isSurrogate) {
    return true;
  }
  if (isInClass) {
    // After a range, a hyphen is a literal.
    const isRange = text === "-" && textAt(-2) !== "-";
    return isRange ? isInvalidRange(textAt(-1), textAt(1)) : /^\\[bBAz<>]$/.test(text);
  }
  const repeatsNothing = /^[*+?{]/.test(text) && /^([(|]|$)/.test(textAt(-1));
  const [, min, max] = /^\{(\d+),(\d+)\}$/.exec(text) ?? [];
  return text === "{" || repeatsNothing || Number(min) > Number(max);
}

function isInvalidRange(first: string, last: string): boolean {
  if (/^([[\]]|--|&&|~~)/.test(first) || last === "]") {
    return false;
  }
  const hasClass = [first, last].some((end) => /^\\[dswp]/i.test(end));
  return hasClass || (first.length === 1 && last.length === 1 && first > last);
}
