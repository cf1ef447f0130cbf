import { spawn } from "node:child_process";
import { connect, type Socket } from "node:net";
import { environment } from "../scripts/run.ts";

/** Messages are requested in batches of this size, which keeps the consumer's overhead negligible. */
export const batchSize = 32;
/** Number of batches that the feeder may be ahead, so that consumers read live messages and not a stored backlog. */
export const maxBatchesAhead = 6;

/** Controls the publishing to one topic. */
interface Feed {
  /** Starts or resumes publishing, once the consumer has subscribed. */
  start(): void;
  /** Resolves when all requested messages have been acknowledged. */
  pause(): Promise<void>;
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
  let outstanding = 0;
  let onDrained: (() => void) | undefined;
  function request(batches: number): void {
    outstanding += batches * batchSize;
    socket.write(new Uint8Array(batches));
  }
  return {
    start() {
      onDrained = undefined;
      request(maxBatchesAhead);
    },
    pause: () => new Promise((resolve) => (onDrained = resolve)),
    recordAck() {
      outstanding--;
      if (outstanding === 0) {
        onDrained?.();
      } else if (!onDrained && outstanding % batchSize === 0) {
        request(1);
      }
    },
    end: () => void socket.destroy(),
  };
}
