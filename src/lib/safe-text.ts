/** The default length limit for remote text in logs. */
const maxShown = 4_096;

/** Characters that can move a terminal's cursor, reverse the direction of writing, or start a line. */
export const controlCharacters: RegExp = /[\p{Cc}\u2028\u2029\u061c\u200e\u200f\u202a-\u202e\u2066-\u2069]+/gu;

/** Text from a server or a callback as one line without control characters, of at most `limit` characters. */
export function printable(text: string, limit: number = maxShown): string {
  const rest = text.length - limit;
  const kept = rest > 0 ? `${text.slice(0, limit)}… (${rest} more characters)` : text;
  return kept.replace(controlCharacters, " ");
}

/** Matches `JSON.parse` errors that quote their input: V8 quotes an excerpt, and JavaScriptCore the token. */
const quotedJson =
  /(?:Unexpected token '.{1,2}', )?(?:\.\.\.)?".{0,48}"(?:\.\.\.)? is not valid JSON|JSON Parse error: [^;]*/gs;
const privateKey = /-----BEGIN [A-Z\d ]{0,20}PRIVATE KEY-----.*?(?:-----END [A-Z\d ]{0,20}PRIVATE KEY-----|$)/gs;

/** Removes private keys, and the payloads that the runtime's JSON errors quote. */
export function withoutSecrets(text: string): string {
  return text.replace(quotedJson, "invalid JSON").replace(privateKey, "[secret]");
}

/** The filter for the message of every error and warning. */
export function safeText(text: string): string {
  return withoutSecrets(text).replace(controlCharacters, " ");
}
