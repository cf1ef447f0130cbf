// Since Danube 0.17, the official CLI is also named `danube`, so users may run its commands with this CLI.

const aliases: Readonly<Record<string, string>> = {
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
export function resolveAliases([first, ...rest]: readonly string[]): string[] {
  if (first === undefined) {
    return [];
  }
  const name = Object.hasOwn(aliases, first) ? (aliases[first] as string) : first;
  if (name === "topics" && /^subscriptions?$/.test(rest[0] ?? "")) {
    return resolveAliases(rest);
  }
  return [name, ...(name === "help" ? resolveAliases(rest) : rest)];
}

/** Returns an error message if the command exists only in the official CLI. */
export function describeOfficialCommand([first = "", second = ""]: readonly string[]): string | undefined {
  const isSubcommand =
    (first === "broker" && /^[a-z]/.test(second)) ||
    (first === "topics" && /^(peek|seek|branch|replay-dlq)$/.test(second));
  return isSubcommand || /^(up|mcp|console|cluster|brokers|auth|apply|context)$/.test(first)
    ? `${isSubcommand ? `${first} ${second}` : first} is a command of the official Danube CLI; this is the JavaScript client's CLI, also available as danube-js`
    : undefined;
}
