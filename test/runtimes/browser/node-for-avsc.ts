import { Buffer } from "buffer/";

// Polyfills for the Node APIs that avsc uses. Together with avsc's browser modules, they let it run in a browser.
// Applications get them from their bundler.

globalThis.Buffer = Buffer as never;

// Replacements for node:util.

/** Supports only the format specifiers that avsc uses. */
export function format(text: string, ...values: unknown[]): string {
  return values.reduce<string>((result, value) => result.replace(/%[sdj]/, () => stringify(value)), text);
}

function stringify(value: unknown): string {
  return typeof value === "string" ? value : (JSON.stringify(value) ?? String(value));
}

interface Class {
  prototype: object;
}

export function inherits(child: Class, parent: Class): void {
  Object.setPrototypeOf(child.prototype, parent.prototype);
}

export const debuglog = (): (() => void) => () => {};

export const deprecate = <F>(call: F): F => call;
