// Messages between vitest and a worker on Deno or Bun, one per line. Node's IPC cannot carry them: they have cycles,
// and its structured-clone format is V8's own.
import type { Socket } from "node:net";
import { parse, stringify } from "flatted";

export function postMessage(socket: Socket, message: unknown): void {
  socket.write(`${stringify(message, encode)}\n`);
}

export function onMessages(socket: Socket, listener: (message: unknown) => void): void {
  let partial = "";
  socket.setNoDelay(true);
  socket.setEncoding("utf8").on("data", (text: string) => {
    const lines = (partial + text).split("\n");
    partial = lines.pop() ?? "";
    for (const line of lines) {
      listener(parse(line, decode));
    }
  });
}

function encode(this: unknown, _key: string, value: unknown): unknown {
  // JSON would turn an omitted argument into `null`, which Vite's resolver rejects.
  if (value === undefined && Array.isArray(this)) {
    return { $undefined: true };
  }
  if (value instanceof RegExp) {
    return { $regExp: value.source, flags: value.flags };
  }
  if (value instanceof Error) {
    return { ...value, name: value.name, message: value.message, stack: value.stack };
  }
  return typeof value === "bigint" ? `${value}n` : value;
}

function decode(_key: string, value: { $undefined?: true; $regExp?: string; flags?: string } | null): unknown {
  if (value?.$undefined) {
    return undefined;
  }
  return value?.$regExp === undefined ? value : new RegExp(value.$regExp, value.flags);
}
