// RFC 9113 §6.5.2: setting identifiers, for `import * as Setting`.

export const headerTableSize = 0x1;
export const enablePush = 0x2;
export const maxConcurrentStreams = 0x3;
export const initialWindowSize = 0x4;
export const maxFrameSize = 0x5;
export const maxHeaderListSize = 0x6;
