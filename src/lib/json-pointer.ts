// JSON Pointers (RFC 6901).

/** Splits a pointer such as `/a/b~1c` into member names. The pointer must be empty or start with a slash. */
export function parsePointer(pointer: string): string[] {
  return pointer
    .split("/")
    .slice(1)
    .map((segment) => segment.replaceAll("~1", "/").replaceAll("~0", "~"));
}

/** Returns the value at `pointer` in `document`, or `undefined` if there is none. */
export function resolvePointer(document: unknown, pointer: string): unknown {
  return parsePointer(pointer).reduce((parent, name) => Object(parent)[name], document);
}

/** Joins member names into a pointer that is percent-encoded for the fragment of a URL. */
export function toPointerFragment(names: readonly string[]): string {
  const pointer = names.map((name) => `/${name.replaceAll("~", "~0").replaceAll("/", "~1")}`).join("");
  return encodeURI(pointer).replaceAll("#", "%23");
}
