// RFC 9113 §7: error codes, for `import * as ErrorCode`. A peer may send any other number.

export const noError = 0x0;
export const protocolError = 0x1;
export const internalError = 0x2;
export const flowControlError = 0x3;
export const streamClosed = 0x5;
export const frameSizeError = 0x6;
export const refusedStream = 0x7;
export const cancel = 0x8;
export const compressionError = 0x9;
export const enhanceYourCalm = 0xb;
export const inadequateSecurity = 0xc;
