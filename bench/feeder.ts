// Publishes messages for consumer benchmarks, in a separate process: node bench/feeder.ts CHECKOUT BROKER…. Uses a
// default producer of that checkout, and prints its port.
//
// A consumer connects and writes "TOPIC PARTITIONS\n". The feeder responds with one byte once the topic exists. After
// that, each byte from the consumer requests one batch of `batchSize` messages (see `feed.ts`).
import { createServer, type Socket } from "node:net";
import process from "node:process";
import { loadConnect } from "./checkout.ts";
import { batchSize } from "./feed.ts";
import { payload } from "./workloads.ts";

const [checkout = ".", ...brokers] = process.argv.slice(2);
const danube = (await loadConnect(checkout))({ brokers });

async function feed(socket: Socket, line: string): Promise<void> {
  const [topic = "", partitions] = line.split(" ");
  const partitionOptions = Number(partitions) > 1 ? { partitions: Number(partitions) } : {};
  const producer = await danube.createProducer({
    topic,
    dispatch: "reliable",
    // The consumer subscribes from another process, before it requests the first message.
    subscriptions: [],
    order: "none",
    maxInFlight: 64,
    ...partitionOptions,
  });
  socket.on("data", (requests: Buffer) => {
    for (let count = requests.length * batchSize; count > 0; count--) {
      // Sends in flight may fail after the consumer disconnects.
      producer.send(payload).catch((error) => socket.destroyed || console.error(error));
    }
  });
  socket.once("close", () => void producer.close({ timeoutMs: 0 }));
  socket.write("\n");
}

const server = createServer((socket) => {
  socket.setNoDelay(true);
  socket.on("error", () => {});
  socket.once("data", (line: Buffer) => {
    feed(socket, line.toString().trim()).catch((error) => {
      console.error(error);
      socket.destroy();
    });
  });
});
server.listen(0, "127.0.0.1", () => console.log((server.address() as { port: number }).port));
