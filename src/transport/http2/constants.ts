// Constants from RFC 9113.

/** Size of a frame header, which holds the length, type, flags and stream ID (§4.1). */
export const frameHeaderBytes = 9;

/** Initial size limit for a frame payload (§4.2, §6.5.2). The limit for incoming frames is never raised. */
export const defaultMaxFrameSize = 16_384;

/** Initial flow-control window of streams and connections (§6.9.2). */
export const defaultWindow = 65_535;

/** Maximum flow-control window (§6.9.1). */
export const maxWindow = 0x7f_ff_ff_ff;

/** Highest valid stream ID (§5.1.1). */
export const maxStreamId = 0x7f_ff_ff_ff;

/** The receive windows that the client advertises. A round trip carries one window at most. */
export const streamReceiveWindow: number = 1 << 20;
export const connectionReceiveWindow: number = 1 << 24;
