// Since Danube 0.17, the official CLI is also named `danube`, so users may run its commands with this CLI.

const synonyms: Readonly<Record<string, string>> = {
  topic: "topics",
  subscription: "subscriptions",
  namespace: "namespaces",
  ns: "namespaces",
  schemas: "schema",
  completions: "completion",
  version: "--version",
  "-V": "--version",
};

/** Translates command names of the official CLI to their equivalents. */
export function inOwnWords([first, ...rest]: readonly string[]): string[] {
  if (first === undefined) {
    return [];
  }
  const name = Object.hasOwn(synonyms, first) ? (synonyms[first] as string) : first;
  if (name === "topics" && /^subscriptions?$/.test(rest[0] ?? "")) {
    return inOwnWords(rest);
  }
  return [name, ...(name === "help" ? inOwnWords(rest) : rest)];
}

/** Returns an error message if the command exists only in the official CLI. */
export function ofOtherProgram([first = "", second = ""]: readonly string[]): string | undefined {
  const isInner =
    (first === "broker" && /^[a-z]/.test(second)) ||
    (first === "topics" && /^(peek|seek|branch|replay-dlq)$/.test(second));
  return isInner || /^(up|mcp|console|cluster|brokers|auth|apply|context)$/.test(first)
    ? `${isInner ? `${first} ${second}` : first} is a command of the official Danube CLI; this is the JavaScript client's CLI, also available as danube-js`
    : undefined;
}
