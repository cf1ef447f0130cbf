import type { Socket } from "node:net";
import {
  DATA,
  frame,
  goaway,
  HEADERS,
  join,
  PING,
  prefaceText,
  rst,
  SETTINGS,
  u32,
} from "../../support/http2-frames.ts";
import type { Simulation } from "../harness/simulation.ts";

export interface Http2ProxyOptions {
  /** The limit of concurrent streams that it advertises to clients. Default: 100. */
  maxStreams?: number | undefined;
  /**
   * How it treats empty SETTINGS frames. `"merge"` acknowledges those that arrive within 5 ms once, like Go's
   * `net/http`. `"limit"` sends GOAWAY at the 15th within a minute, like Apache Traffic Server. `"disconnect"` closes
   * the connection at the first. Default: each is acknowledged.
   */
  settings?: "merge" | "ignore" | "limit" | "disconnect" | { delayMs: number } | { ignoreAfter: number } | undefined;
  ignoresPings?: boolean;
}

export interface Http2Proxy {
  readonly url: string;
  /** What clients have sent. */
  readonly counts: { emptySettings: number };
  /** Resets the open streams, and every new one until the returned function is called. */
  resetStreams(): () => void;
}

const port = 11_100;
const frameHeaderBytes = 9;
const maxConcurrentStreams = 3;
const internalError = 2;
const enhanceYourCalm = 11;

/** Starts a process that forwards HTTP/2 frames to a broker. */
export async function startProxy(
  sim: Simulation,
  brokerUrl: string,
  { maxStreams = 100, settings, ignoresPings = false }: Http2ProxyOptions = {},
): Promise<Http2Proxy> {
  const proxy = sim.spawn();
  const { net } = proxy.modules;
  const resets: (() => void)[] = [];
  const counts = { emptySettings: 0 };
  let isResetting = false;

  function forward(client: Socket): void {
    const broker = net.connect({ host: "127.0.0.1", port: Number(new URL(brokerUrl).port) });
    const resetIds = new Set<number>();
    const settingsTimes: number[] = [];
    let lastId = 0;
    let isMerging = false;

    function reset(id: number): void {
      resetIds.add(id);
      client.write(rst(id, internalError));
      broker.write(rst(id, internalError));
    }

    function onEmptySettings(): void {
      const acknowledge = () => broker.write(frame(SETTINGS, 0, 0, new Uint8Array(0)));
      counts.emptySettings++;
      settingsTimes.push(sim.now());
      if (settings === "disconnect") {
        client.destroy();
      } else if (settings === "limit" && settingsTimes.filter((time) => time > sim.now() - 60_000).length > 14) {
        client.end(goaway(lastId, enhanceYourCalm));
      } else if (settings === "merge") {
        if (!isMerging) {
          isMerging = true;
          void proxy.sleep(5).then(() => {
            isMerging = false;
            acknowledge();
          });
        }
      } else if (typeof settings === "object" && "delayMs" in settings) {
        void proxy.sleep(settings.delayMs).then(acknowledge);
      } else if (typeof settings === "object" ? settingsTimes.length <= settings.ignoreAfter : settings !== "ignore") {
        acknowledge();
      }
    }

    broker.write(prefaceText);
    readFrames(client, prefaceText.length, (type, flags, id, payload) => {
      if (client.destroyed || client.writableEnded || (type === PING && ignoresPings)) {
        return;
      }
      if (type === SETTINGS && flags === 0 && payload.length === 0) {
        onEmptySettings();
        return;
      }
      // The broker needs every header block, to keep its HPACK table in sync.
      if (type !== DATA || !resetIds.has(id)) {
        broker.write(frame(type, flags, id, payload));
      }
      if (type === HEADERS) {
        lastId = id;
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
    counts,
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
