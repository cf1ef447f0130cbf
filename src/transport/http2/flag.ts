// RFC 9113 §6: frame flags, for `import * as Flag`. The meaning of a bit depends on the frame type.

export const endStream = 0x1;
export const ack = 0x1;
export const endHeaders = 0x4;
export const padded = 0x8;
export const priority = 0x20;
