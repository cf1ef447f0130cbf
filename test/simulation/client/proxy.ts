import type { Socket } from "node:net";
import { DATA, frame, HEADERS, join, prefaceText, rst, SETTINGS, u32 } from "../../unit/transport/http2/frames.ts";
import type { Simulation } from "../harness/simulation.ts";

export interface Http2Proxy {
  readonly url: string;
  /** Resets the open streams, and every new one until the returned function is called. */
  resetStreams(): () => void;
}

const port = 11_100;
const frameHeaderBytes = 9;
const maxConcurrentStreams = 3;
const internalError = 2;

/** Starts a process that forwards HTTP/2 frames to a broker, and advertises a limit of `maxStreams` to clients. */
export async function startProxy(sim: Simulation, brokerUrl: string, maxStreams = 100): Promise<Http2Proxy> {
  const { net } = sim.spawn().modules;
  const resets: (() => void)[] = [];
  let isResetting = false;

  function forward(client: Socket): void {
    const broker = net.connect({ host: "127.0.0.1", port: Number(new URL(brokerUrl).port) });
    const resetIds = new Set<number>();
    function reset(id: number): void {
      resetIds.add(id);
      client.write(rst(id, internalError));
      broker.write(rst(id, internalError));
    }

    broker.write(prefaceText);
    readFrames(client, prefaceText.length, (type, flags, id, payload) => {
      // The broker needs every header block, to keep its HPACK table in sync.
      if (type !== DATA || !resetIds.has(id)) {
        broker.write(frame(type, flags, id, payload));
      }
      if (type === HEADERS) {
        isResetting ? reset(id) : resets.push(() => reset(id));
      }
    });
    readFrames(broker, 0, (type, flags, id, payload) => {
      const limit = type === SETTINGS && flags === 0 ? [0, maxConcurrentStreams, ...u32(maxStreams)] : [];
      client.write(frame(type, flags, id, join(payload, limit)));
    });
    client.on("error", () => {}).on("close", () => broker.destroy());
    broker.on("error", () => {}).on("close", () => client.destroy());
  }

  await new Promise<void>((resolve) => net.createServer(forward).listen(port, "127.0.0.1", resolve));
  return {
    url: `http://127.0.0.1:${port}`,
    resetStreams() {
      isResetting = true;
      for (const reset of resets.splice(0)) {
        reset();
      }
      return () => {
        isResetting = false;
      };
    },
  };
}

function readFrames(
  socket: Socket,
  skipBytes: number,
  onFrame: (type: number, flags: number, id: number, payload: Uint8Array) => void,
): void {
  let unread = Buffer.alloc(0);
  let start = skipBytes;
  socket.on("data", (chunk: Buffer) => {
    unread = Buffer.concat([unread, chunk]);
    while (unread.length >= start + frameHeaderBytes) {
      const bytes = unread.subarray(start);
      const length = frameHeaderBytes + bytes.readUIntBE(0, 3);
      if (bytes.length < length) {
        return;
      }
      onFrame(bytes.readUInt8(3), bytes.readUInt8(4), bytes.readUInt32BE(5), bytes.subarray(frameHeaderBytes, length));
      unread = bytes.subarray(length);
      start = 0;
    }
  });
}
