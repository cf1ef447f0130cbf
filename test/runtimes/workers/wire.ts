import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { createServer as createTlsServer } from "node:tls";
import { createFrameReader } from "../../../src/transport/http2/frame-reader.ts";
import { DATA, END_STREAM, HEADERS, prefaceText } from "../../support/http2-frames.ts";
import { pem } from "../../support/pem.ts";

/**
 * Relays that count calls by inspecting HTTP/2 frames. They forward nothing until the client's first call is complete,
 * so a client that waited for the broker's SETTINGS would hang.
 */
export interface Wire {
  /** Starts a relay to the broker at `to` and returns its URL. With `tls`, the relay terminates TLS. */
  relay(to: string, tls?: boolean): Promise<string>;
  /** Connections so far. */
  dials(): number;
  /** Number of connections that the client has not closed. */
  open(): number;
  /** Number of round trips: calls started while no other was in flight. Concurrent calls count as one. */
  turns(): number;
  /** Resets the counters. */
  reset(): void;
  close(): void;
}

export function createWire(): Wire {
  const closing: (() => void)[] = [];
  const open = new Set<Socket>();
  let dials = 0;
  let turns = 0;
  let inFlight = 0;

  function forward(socket: Socket, to: URL): void {
    dials++;
    open.add(socket.on("end", () => open.delete(socket)).on("close", () => open.delete(socket)));
    let preface = prefaceText.length;
    let held: Uint8Array[] | undefined = [];
    const other = connect(Number(to.port), to.hostname);
    other.pause();
    let startCount = 0;
    const requests = createFrameReader((type, flags) => {
      if (type === HEADERS) {
        turns += inFlight === 0 ? 1 : 0;
        inFlight++;
        startCount++;
      }
      if (type === DATA && (flags & END_STREAM) !== 0 && held) {
        other.write(Buffer.concat(held));
        held = undefined;
        other.resume();
      }
    });
    const readResponses = createFrameReader((type, flags) => {
      if (type === HEADERS && (flags & END_STREAM) !== 0) {
        inFlight--;
        startCount--;
      }
    });
    socket.on("data", (chunk: Buffer) => {
      const isHeld = held?.push(chunk) !== undefined;
      requests(chunk.subarray(Math.min(preface, chunk.length)));
      preface -= Math.min(preface, chunk.length);
      if (!isHeld) {
        other.write(chunk);
      }
    });
    other.on("data", (chunk: Buffer) => {
      readResponses(chunk);
      socket.write(chunk);
    });
    for (const [source, peer] of [
      [socket, other],
      [other, socket],
    ] as const) {
      source.setNoDelay(true);
      source.on("error", () => {});
      source.on("end", () => peer.end());
      source.on("close", () => {
        peer.destroy();
        inFlight -= startCount;
        startCount = 0;
      });
    }
    closing.push(() => socket.destroy());
  }

  return {
    async relay(to, tls = false) {
      const onSocket = (socket: Socket) => forward(socket, new URL(to));
      const server = tls
        ? createTlsServer({ cert: pem("server.pem"), key: pem("server.key") }, onSocket)
        : createServer({ allowHalfOpen: true }, onSocket);
      server.on("tlsClientError", () => {});
      await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
      closing.push(() => server.close());
      return `${tls ? "https" : "http"}://127.0.0.1:${(server.address() as AddressInfo).port}`;
    },
    dials: () => dials,
    open: () => open.size,
    turns: () => turns,
    reset() {
      dials = 0;
      turns = 0;
    },
    close() {
      for (const close of closing.splice(0)) {
        close();
      }
    },
  };
}
