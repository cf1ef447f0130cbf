import { createServer, type Server } from "node:net";
import { now } from "../../lib/time.ts";
import { sleep } from "../../lib/timers.ts";

const rebindTimeoutMs = 10_000;
const maxAttempts = 20;

/**
 * The range from which free ports are selected. It lies below the ephemeral ports, which start at 32,768 on Linux and
 * 49,152 elsewhere. Each process claims a part of the range by listening on that part's first port. This prevents other
 * processes from taking the port of a stopped server, so the server can restart on the same port.
 */
const range = { first: 20_000, parts: 60, partSize: 200 };

/** The part of the range that this process has claimed. */
interface Claim {
  next(): number;
  release(): Promise<void>;
}

let claim: Promise<Claim> | undefined;
let refCount = 0;

/** Returns the next port in this process's part of the range. The port may already be in use. */
async function nextPort(): Promise<number> {
  claim ??= claimPortBlock();
  return (await claim).next();
}

/**
 * Keeps this process's ports claimed until the returned function is called. The claim is released when the last caller
 * is done, because Deno's test sanitizers would report its listening socket as a leak.
 */
export function retainPorts(): () => Promise<void> {
  let isHeld = true;
  refCount++;
  return async () => {
    if (!isHeld) {
      return;
    }
    isHeld = false;
    if (--refCount === 0) {
      const releasedClaim = claim;
      claim = undefined;
      await (await releasedClaim)?.release();
    }
  };
}

/** Claims an unclaimed part of the range. If there is none, the ports are random. */
export async function claimPortBlock(): Promise<Claim> {
  const { first, parts, partSize } = range;
  const firstBlock = randomBelow(parts);
  for (let i = 0; i < parts; i++) {
    const start = first + partSize * ((firstBlock + i) % parts);
    const marker = await listenAsMarker(start);
    if (marker) {
      // Start at a random port, because clients of the process that last claimed this part may still be reconnecting.
      let count = randomBelow(partSize);
      return {
        next: () => start + 1 + (count++ % (partSize - 1)),
        release: () => new Promise((resolve) => marker.close(() => resolve())),
      };
    }
  }
  return { next: () => first + randomBelow(parts * partSize), release: async () => {} };
}

function randomBelow(limit: number): number {
  return Math.floor(limit * Math.random());
}

/** Listens on the port without keeping the process alive. Resolves to `undefined` if the port is taken. */
function listenAsMarker(port: number): Promise<Server | undefined> {
  const server = createServer((socket) => void socket.destroy());
  return new Promise((resolve) => {
    server.once("error", () => resolve(undefined));
    server.listen(port, "127.0.0.1", () => resolve(server.unref()));
  });
}

/** Listens on a free port. */
export async function listenOnFreePort<T>(listen: (port: number) => Promise<T>): Promise<T> {
  for (let attempt = 0; attempt < maxAttempts; attempt++) {
    try {
      return await listen(await nextPort());
    } catch (error) {
      // Windows reserves some ports.
      if (!["EADDRINUSE", "EACCES"].includes(codeOf(error))) {
        throw error;
      }
    }
  }
  return listen(0);
}

/** Listens on a previously released port. Retries for up to 10 s if another process is using the port. */
export async function listenWithRetry<T>(listen: () => Promise<T>): Promise<T> {
  const deadline = now() + rebindTimeoutMs;
  for (;;) {
    try {
      return await listen();
    } catch (error) {
      if (codeOf(error) !== "EADDRINUSE" || now() >= deadline) {
        throw error;
      }
      await sleep(100);
    }
  }
}

function codeOf(error: unknown): string {
  return String((error as { code?: unknown }).code);
}
