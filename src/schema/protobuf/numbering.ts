// Only numbers are on the wire. The names show whether a number still has the same meaning.

import type { Numbering, ProtobufEnum } from "./message-types.ts";

/** Lists the names whose number has changed. Reserving the old number retires a field or value, and frees its name. */
export function findMoves(reader: Numbering, writer: Numbering): { name: string; from: number; to: number }[] {
  return [...reader.numbers].flatMap(([name, to]) => {
    const from = writer.numbers.get(name) ?? to;
    return from === to || reader.isReserved(from) || writer.isReserved(to) ? [] : [{ name, from, to }];
  });
}

/** Lists the values that the reader's enum misreads, and those that it reads under a name that may mean the same. */
export function compareEnums(reader: ProtobufEnum, writer: ProtobufEnum): { breaks: string[]; renames: string[] } {
  const breaks = findMoves(reader, writer).map(({ name, from, to }) => `${name} was ${from}, and is ${to} now`);
  const renames: string[] = [];
  const readerNames = new Map([...reader.numbers].map(([name, number]) => [number, name]));
  const keptNumbers = new Set([...writer.numbers].flatMap(([name]) => reader.numbers.get(name) ?? []));
  for (const [name, number] of [...writer.numbers].filter(([, number]) => !keptNumbers.has(number))) {
    if (readerNames.has(number)) {
      renames.push(`${name} is read as ${readerNames.get(number)}`);
    } else if (reader.isClosed) {
      breaks.push(`${name} is unknown to the reader's closed enum`);
    }
  }
  return { breaks, renames };
}
