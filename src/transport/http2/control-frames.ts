import { readUint32 } from "../../lib/bytes.ts";
import * as ErrorCode from "./error-code.ts";
import { ConnectionError } from "./failures.ts";
import * as Flag from "./flag.ts";
import type { FrameWriter } from "./frame-writer.ts";
import { applySettings, type PeerSettings } from "./settings.ts";

export interface ControlOptions {
  writer: FrameWriter;
  settings: PeerSettings;
  /** Counts a frame toward the flood limit. */
  countFrame(): void;
  /** Called with the maximum table size that the HPACK encoder may use (§6.5.2). */
  onHeaderTableSize(bytes: number): void;
  /** Called for each SETTINGS frame, after `onHeaderTableSize`, with the peer's limit on concurrent streams (§6.5). */
  onSettings(maxStreams: number): void;
  /** Called when the peer has read our SETTINGS frame and all earlier frames (§6.5.3). */
  onSettingsAck(): void;
  /** Called with the payload when the peer acknowledges our PING (§6.7). */
  onPingAck?: ((payload: DataView) => void) | undefined;
  /** Called with the last stream ID, error code and debug data of a GOAWAY frame (§6.8). */
  onGoaway(lastStreamId: number, code: number, debugData: string): void;
}

/** Handlers for connection-level frames. */
export interface ControlFrames {
  settings(flags: number, streamId: number, bytes: Uint8Array, start: number, length: number): void;
  ping(flags: number, streamId: number, bytes: Uint8Array, start: number, length: number): void;
  goaway(streamId: number, bytes: Uint8Array, start: number, length: number): void;
}

/**
 * Creates the handlers for SETTINGS, PING and GOAWAY frames. `onWindowChange` receives the amount by which the peer's
 * settings changed all stream windows (§6.9.2).
 */
export function createControlFrames(options: ControlOptions, onWindowChange: (delta: number) => void): ControlFrames {
  const { writer, settings, countFrame } = options;
  return {
    /** Handles a SETTINGS frame (§6.5). */
    settings(flags, streamId, bytes, start, length) {
      checkConnectionLevel(streamId, "SETTINGS");
      countFrame();
      if (flags & Flag.ack) {
        checkFrameSize(length === 0, "SETTINGS");
        options.onSettingsAck();
        return;
      }
      checkFrameSize(length % 6 === 0, "SETTINGS");
      const previousWindowSize = settings.initialWindowSize;
      applySettings(settings, bytes, start, length, options.onHeaderTableSize);
      options.onSettings(settings.maxConcurrentStreams);
      writer.settingsAck();
      onWindowChange(settings.initialWindowSize - previousWindowSize);
    },
    /** Handles a PING frame (§6.7). */
    ping(flags, streamId, bytes, start, length) {
      checkConnectionLevel(streamId, "PING");
      checkFrameSize(length === 8, "PING");
      countFrame();
      if (flags & Flag.ack) {
        options.onPingAck?.(new DataView(bytes.buffer, bytes.byteOffset + start, 8));
      } else {
        writer.ping(bytes.slice(start, start + 8), true);
      }
    },
    /** Handles a GOAWAY frame (§6.8). */
    goaway(streamId, bytes, start, length) {
      checkConnectionLevel(streamId, "GOAWAY");
      checkFrameSize(length >= 8, "GOAWAY");
      countFrame();
      const debugData = debugText(bytes.subarray(start + 8, start + length));
      options.onGoaway(readUint32(bytes, start) & 0x7f_ff_ff_ff, readUint32(bytes, start + 4), debugData);
    },
  };
}

/**
 * Returns up to 4 KiB of GOAWAY debug data as printable text. A lower limit could truncate a token, which would then
 * not be recognized and redacted.
 */
function debugText(bytes: Uint8Array): string {
  return String.fromCharCode(...bytes.subarray(0, 4_096)).replace(/[^ -~]/g, "?");
}

function checkConnectionLevel(streamId: number, frameName: string): void {
  if (streamId !== 0) {
    throw new ConnectionError(ErrorCode.protocolError, `unexpected ${frameName} frame on stream ${streamId}`);
  }
}

export function checkFrameSize(isValid: boolean, frameName: string): void {
  if (!isValid) {
    throw new ConnectionError(ErrorCode.frameSizeError, `invalid ${frameName} frame length`);
  }
}
