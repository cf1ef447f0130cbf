// Constants from RFC 9113.

/** §4.1: length, type, flags, stream. */
export const frameHeaderBytes = 9;

/** §4.2, §6.5.2: the initial limit for a frame payload. We never raise it for incoming frames. */
export const defaultMaxFrameSize = 16_384;

/** §6.9.2: the initial flow-control window of streams and connections. */
export const defaultWindow = 65_535;

/** §6.9.1: the maximum flow-control window. */
export const maxWindow = 0x7f_ff_ff_ff;

/** §5.1.1: the highest stream ID. */
export const maxStreamId = 0x7f_ff_ff_ff;
