import { readUint32 } from "../../lib/bytes.ts";
import { defaultMaxFrameSize, defaultWindow, maxWindow } from "./constants.ts";
import * as ErrorCode from "./error-code.ts";
import { ConnectionError } from "./failures.ts";
import * as Setting from "./setting-id.ts";

/** The settings that the peer has advertised (§6.5.2). */
export interface PeerSettings {
  maxConcurrentStreams: number;
  initialWindowSize: number;
  maxFrameSize: number;
  /** Whether the peer is a client. */
  isClient?: boolean;
}

/** Returns the settings that apply until the peer's first SETTINGS frame arrives. */
export function initialSettings(): PeerSettings {
  return {
    // §6.5.2: the number of streams is initially unlimited. A client may send requests before it receives the server's
    // settings (§3.4).
    maxConcurrentStreams: Number.POSITIVE_INFINITY,
    initialWindowSize: defaultWindow,
    maxFrameSize: defaultMaxFrameSize,
  };
}

/** Maximum payload size of an outgoing frame. Larger frames have no benefit and would let one stream block others. */
const maxOutgoingFrameSize = 65_536;

/**
 * Applies the values of a SETTINGS frame in order. Every HEADER_TABLE_SIZE value is passed to the encoder, which must
 * signal both the smallest and the final size (RFC 7541 §4.2). Throws a {@link ConnectionError} for invalid values.
 */
export function applySettings(
  settings: PeerSettings,
  bytes: Uint8Array,
  start: number,
  length: number,
  onHeaderTableSize: (bytes: number) => void,
): void {
  for (let offset = start; offset < start + length; offset += 6) {
    const value = readUint32(bytes, offset + 2);
    switch (readUint32(bytes, offset) >>> 16) {
      case Setting.headerTableSize:
        onHeaderTableSize(value);
        break;
      case Setting.enablePush:
        // Only a client may set ENABLE_PUSH to 1.
        throwIf(value > (settings.isClient ? 1 : 0), ErrorCode.protocolError, `invalid ENABLE_PUSH setting ${value}`);
        break;
      case Setting.maxConcurrentStreams:
        settings.maxConcurrentStreams = value;
        break;
      case Setting.initialWindowSize:
        throwIf(value > maxWindow, ErrorCode.flowControlError, `invalid INITIAL_WINDOW_SIZE setting ${value}`);
        settings.initialWindowSize = value;
        break;
      case Setting.maxFrameSize:
        throwIf(
          value < 16_384 || value > 16_777_215,
          ErrorCode.protocolError,
          `invalid MAX_FRAME_SIZE setting ${value}`,
        );
        settings.maxFrameSize = Math.min(value, maxOutgoingFrameSize);
        break;
      default:
      // §6.5.2: unknown settings are ignored. MAX_HEADER_LIST_SIZE is advisory, and our lists are short.
    }
  }
}

function throwIf(isInvalid: boolean, code: number, message: string): void {
  if (isInvalid) {
    throw new ConnectionError(code, message);
  }
}
