import process from "node:process";
import { stringifyWithBigints } from "../lib/json.ts";
import { escapeControlCharacters, redactSecrets } from "../lib/safe-text.ts";

// Sanitizes all CLI output except payloads, because names and errors come from brokers, files and other clients.

/** Escapes control characters other than newlines and tabs. The escapes are also valid in a JSON string. */
export function escapeControls(text: string): string {
  return text.replace(/[^\n\t]+/g, escapeControlCharacters);
}

/** Writes a line to standard output. */
export function print(text: string): void {
  console.log(escapeControls(text));
}

/** Writes a line to standard error. */
export function printError(text: string): void {
  console.error(escapeControls(redactSecrets(text)));
}

/** Pretty-prints JSON. Bigints become strings, because JSON parsers round large numbers. */
export function toJson(value: unknown): string {
  return stringifyWithBigints(value, 2) as string;
}

/** Writes a document to standard output. Control characters are escaped only on a terminal. */
export function writeText(text: string): void {
  if (process.stdout.isTTY) {
    print(text.replaceAll("\r\n", "\n").replace(/\n$/, ""));
  } else {
    process.stdout.write(text);
  }
}
