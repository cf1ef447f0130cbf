import { toHex } from "./bytes.ts";
import { controlCharacters } from "./safe-text.ts";

/**
 * Formats a command that the user can paste into a POSIX shell. It passes each of `args` unchanged, whatever it contains.
 *
 * @param command The program and its subcommand, which are not quoted.
 * @param flags Not quoted either, so they must not contain user input.
 */
export function shellCommand(command: string, args: readonly string[], flags: string = ""): string {
  const words = args.map(quoteWord);
  const looksLikeFlag = args.some((arg) => arg.startsWith("-"));
  return (looksLikeFlag ? [command, flags, "--", ...words] : [command, ...words, flags]).filter(Boolean).join(" ");
}

function quoteWord(word: string): string {
  if (/^[\w./:+-]+$/.test(word)) {
    return word;
  }
  // No shell can pass a NUL. It would cut the word, which may then name something else.
  if (word.includes("\0")) {
    return "NAME";
  }
  // Messages contain no control characters, so `$'…'` spells out their bytes.
  const escaped = word
    .replaceAll("'", "'\\''")
    .replace(controlCharacters, (run) => `'$'${toHex(new TextEncoder().encode(run), "\\x")}''`);
  return `'${escaped}'`;
}
