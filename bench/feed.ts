import { spawn } from "node:child_process";
import { connect, type Socket } from "node:net";
import { environment } from "../scripts/run.ts";

/** Messages are requested in batches of this size, which keeps the consumer's overhead negligible. */
export const batchSize = 32;
/** Number of batches that the feeder may be ahead, so that consumers read live messages and not a stored backlog. */
export const maxBatchesAhead = 6;

/** Controls the publishing to one topic. */
export interface Feed {
  /** Starts publishing, once the consumer has subscribed. */
  start(): void;
  /** Records an acknowledged message. */
  recordAck(): void;
  end(): void;
}

/** The process that publishes for consumers: `feeder.ts`. */
export interface Feeder extends Disposable {
  /** The listen address, as `host:port`. */
  readonly address: string;
  /** Resolves when the topic has been created. */
  feed(topic: string, partitions: number): Promise<Feed>;
}

/** Starts a feeder that publishes with the library in the folder `checkout`. */
export async function startFeeder(brokers: readonly string[], checkout: string): Promise<Feeder> {
  const stdio = ["ignore", "pipe", "inherit"] as ["ignore", "pipe", "inherit"];
  const child = spawn("node", ["bench/feeder.ts", checkout, ...brokers], { env: environment(), stdio });
  const port = await new Promise<number>((resolve, reject) => {
    child.stdout.once("data", (chunk: Buffer) => resolve(Number(chunk.toString())));
    child.once("error", reject);
    child.once("exit", (code) => reject(new Error(`the feeder exited with code ${code}`)));
  });
  return {
    address: `127.0.0.1:${port}`,
    async feed(topic, partitions) {
      const socket = connect(port, "127.0.0.1").setNoDelay(true);
      await new Promise((resolve, reject) => {
        socket.once("data", resolve);
        socket.once("error", reject);
        socket.once("end", () => reject(new Error(`cannot create topic ${topic}`)));
        socket.write(`${topic} ${partitions}\n`);
      });
      return createFeed(socket);
    },
    [Symbol.dispose]: () => void child.kill("SIGTERM"),
  };
}

function createFeed(socket: Socket): Feed {
  let count = 0;
  const batchRequest = new Uint8Array(1);
  return {
    start: () => void socket.write(new Uint8Array(maxBatchesAhead)),
    recordAck() {
      if (++count % batchSize === 0) {
        socket.write(batchRequest);
      }
    },
    end: () => void socket.destroy(),
  };
}
