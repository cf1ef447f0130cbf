import { checkArguments } from "./arguments.ts";

/** Returns the public `text()` method of an object that has these bytes. */
export function textMethodOf(bytes: Uint8Array): () => string {
  return function (this: unknown) {
    checkArguments("text()", 0, arguments, this);
    return new TextDecoder().decode(bytes);
  };
}
