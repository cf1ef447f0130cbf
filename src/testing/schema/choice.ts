import { Code, ConnectError } from "@connectrpc/connect";

/** Parses a request field that has a fixed set of values. Real brokers accept only the exact spelling. */
export function parseChoice<T extends string>(problem: string, text: string, choices: readonly T[]): T {
  if (!choices.includes(text as T)) {
    const list = `${choices.slice(0, -1).join(", ")}, or ${choices.at(-1)}`;
    throw new ConnectError(`${problem} '${text}'; use ${list}`, Code.InvalidArgument);
  }
  return text as T;
}
