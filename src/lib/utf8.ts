/** A shared encoder. `TextEncoder` is stateless. */
export const utf8: TextEncoder = new TextEncoder();
