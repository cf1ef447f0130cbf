import avsc from "avsc";

export type Buffer = globalThis.Buffer;

/**
 * The `Buffer` class that avsc uses. Deno before 2.4 has no global `Buffer`, and browser bundles cannot import
 * `node:buffer`.
 */
export const Buffer = avsc.Type.forSchema("int").toBuffer(0).constructor as BufferConstructor;
