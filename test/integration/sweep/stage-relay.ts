import { Buffer } from "node:buffer";
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { listenOnFreePort } from "../../../src/testing/server/ports.ts";

/** The offset of each part of a TLS record. A runtime reports damage to each with a different error. */
const recordOffsets = { "bad type": 0, "bad version": 1, "bad length": 3, "bad content": 10 } as const;

export interface Fault {
  /** `"request"`: from the client to the broker. */
  direction: "request" | "response";
  /**
   * Number of stages that pass in that direction before the fault. A stage is a TLS record, or without TLS, the bytes
   * of one read. `"stored"` selects the first stage after the broker has stored a message.
   */
  stage: number | "stored";
  /** `"truncate"` and `"stall"` forward half of the stage. */
  action: "close" | "reset" | "truncate" | "stall" | keyof typeof recordOffsets;
}

/** A TCP relay that injects one fault. */
export interface StageRelay {
  readonly url: string;
  /** Starts counting stages. */
  arm(): void;
  hasInjected(): boolean;
  /** Cuts every connection that carries data, until `cut` is called. */
  failCalls(): void;
  /** Closes the current connections. */
  cut(): void;
  close(): void;
}

/** Lets the other direction advance before a fault, so that a distant broker stores a message that is in flight. */
const latencyMs = 150;
const recordHeaderBytes = 5;

export async function startStageRelay(target: string, fault: Fault, hasStored: () => boolean): Promise<StageRelay> {
  const { protocol, hostname: host, port } = new URL(target);
  const sockets: Socket[] = [];
  let state: "forwarding" | "failing" | "armed" | "injecting" | "injected" = "forwarding";
  let passed = 0;

  function isDue(direction: Fault["direction"]): boolean {
    if (state !== "armed" || direction !== fault.direction) {
      return false;
    }
    return fault.stage === "stored" ? hasStored() : passed++ === fault.stage;
  }

  async function forward(direction: Fault["direction"], client: Socket, broker: Socket): Promise<void> {
    const [from, to] = direction === "request" ? [client, broker] : [broker, client];
    const chunks = from.iterator({ destroyOnReturn: false });
    for await (const stage of protocol === "https:" ? recordsOf(chunks) : chunks) {
      if (state === "failing") {
        client.destroy();
      } else if (isDue(direction)) {
        state = "injecting";
        await sleep(latencyMs);
        const continues = inject(fault, stage, to, client);
        state = "injected";
        if (!continues) {
          return;
        }
      } else {
        to.write(stage);
      }
    }
    to.end();
  }

  const server = createServer({ noDelay: true }, (client) => {
    const broker = connect({ host, port: Number(port), noDelay: true });
    sockets.push(...[client, broker].map((socket) => socket.on("error", () => {})));
    client.on("close", () => broker.end());
    forward("request", client, broker).catch(() => broker.end());
    forward("response", client, broker).catch(() => client.end());
  });
  await listenOnFreePort((freePort) => once(server.listen(freePort, host), "listening"));

  function cut(): void {
    state = "forwarding";
    for (const socket of sockets.splice(0)) {
      socket.destroy();
    }
  }

  return {
    url: `${protocol}//${host}:${(server.address() as AddressInfo).port}`,
    arm() {
      state = "armed";
    },
    hasInjected: () => state === "injected",
    failCalls() {
      state = "failing";
    },
    cut,
    close() {
      server.close();
      cut();
    },
  };
}

/** Returns whether later stages are still forwarded. */
function inject({ action }: Fault, stage: Buffer, to: Socket, client: Socket): boolean {
  const half = stage.subarray(0, Math.floor(stage.length / 2));
  switch (action) {
    case "close":
      client.end();
      return false;
    case "reset":
      client.resetAndDestroy();
      return false;
    case "truncate":
      to.write(half);
      client.end();
      return false;
    case "stall":
      to.write(half);
      return false;
    default: {
      const offset = Math.min(recordOffsets[action], stage.length - 1);
      to.write(stage.map((byte, index) => (index === offset ? byte ^ 0x80 : byte)));
      return true;
    }
  }
}

async function* recordsOf(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  let buffered = Buffer.alloc(0);
  for await (const chunk of chunks) {
    buffered = Buffer.concat([buffered, chunk]);
    while (buffered.length >= recordHeaderBytes) {
      const end = recordHeaderBytes + buffered.readUInt16BE(3);
      if (end > buffered.length) {
        break;
      }
      yield buffered.subarray(0, end);
      buffered = buffered.subarray(end);
    }
  }
}
