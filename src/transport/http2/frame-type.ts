// RFC 9113 §6: frame types, for `import * as FrameType`, which lets bundlers inline the constants.

export const data = 0x0;
export const headers = 0x1;
export const priority = 0x2;
export const rstStream = 0x3;
export const settings = 0x4;
export const pushPromise = 0x5;
export const ping = 0x6;
export const goaway = 0x7;
export const windowUpdate = 0x8;
export const continuation = 0x9;
