import { spawn } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { AckPolicy, jetstream, jetstreamManager, StorageType } from "@nats-io/jetstream";
import { connect, type NatsConnection } from "@nats-io/transport-node";
import { run } from "../scripts/run.ts";
import { measure, type Row } from "./row.ts";
import { type Load, payload } from "./workloads.ts";

const name = "bench";
/** The subject of the stream that `withNats` creates. */
export const natsSubject: string = name;
/** The stream is read repeatedly. */
const messagesInStream = 50_000;

/**
 * Starts nats-server and provides a row that acknowledges each JetStream message. The row is `undefined` if nats-server
 * is not installed.
 */
export async function withNats<T>(callback: (row: Row | undefined, servers?: string) => Promise<T>): Promise<T> {
  if ((await run("nats-server", ["--version"])).code !== 0) {
    return callback(undefined);
  }
  const folder = mkdtempSync(join(tmpdir(), "danube-bench-"));
  const options = ["--addr", "127.0.0.1", "--port", "-1", "--jetstream", "--store_dir", folder];
  const child = spawn("nats-server", options, { stdio: ["ignore", "ignore", "pipe"] });
  try {
    const servers = await new Promise<string>((resolve, reject) => {
      let log = "";
      child.stderr.on("data", (chunk: Buffer) => {
        log += chunk.toString();
        const [, address] = /client connections on (\S+).*Server is ready/s.exec(log) ?? [];
        if (address !== undefined) {
          resolve(address);
        }
      });
      child.once("error", reject);
      child.once("exit", (code) => reject(new Error(`nats-server exited with code ${code}:\n${log}`)));
    });
    const connection = await connect({ servers });
    await fillStream(connection);
    const result = await callback(
      {
        server: "plain",
        name: "nats.js, from nats-server",
        inFlight: 0,
        run: async (seconds) => measure(startConsuming(connection), seconds),
      },
      servers,
    );
    await connection.close();
    return result;
  } finally {
    child.kill("SIGTERM");
    rmSync(folder, { recursive: true, force: true });
  }
}

async function fillStream(connection: NatsConnection): Promise<void> {
  const manager = await jetstreamManager(connection);
  await manager.streams.add({ name, subjects: [name], storage: StorageType.Memory });
  const stream = jetstream(connection);
  for (let count = 0; count < messagesInStream; count += 500) {
    await Promise.all(Array.from({ length: 500 }, () => stream.publish(name, payload)));
  }
}

function startConsuming(connection: NatsConnection): Load {
  let acknowledged = 0;
  let bytes = 0;
  let stopped = false;
  /** Reads the stream once, from start to end. */
  const read = async () => {
    const manager = await jetstreamManager(connection);
    const { name: consumer } = await manager.consumers.add(name, {
      name: crypto.randomUUID(),
      ack_policy: AckPolicy.Explicit,
    });
    const messages = await (await jetstream(connection).consumers.get(name, consumer)).consume();
    let remaining = messagesInStream;
    for await (const message of messages) {
      bytes += message.data.length;
      message.ack();
      acknowledged++;
      if (stopped || --remaining === 0) {
        break;
      }
    }
    await manager.consumers.delete(name, consumer);
  };
  const loop = async () => {
    while (!stopped) {
      await read();
    }
  };
  const ended = loop();
  // stop() reports the error. Until then, prevent an unhandled rejection.
  ended.catch(() => {});
  return {
    acknowledged: () => acknowledged,
    async stop() {
      stopped = true;
      await ended;
      if (bytes !== acknowledged * payload.length) {
        throw new Error(`unexpected payload size: received ${bytes} bytes in ${acknowledged} messages`);
      }
    },
  };
}
