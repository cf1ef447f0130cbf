// Run directly by each runtime, against a seed that accepts connections but never responds. createProducer times out,
// nothing is closed explicitly, and the process must exit promptly, without leaking a timer or socket.
import { createServer, type Socket } from "node:net";
import { connect, DanubeError } from "@danube-messaging/client";

const server = createServer((socket: Socket) => socket.unref());
await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
server.unref();
const address = server.address() as { port: number };
const danube = connect({ brokers: `http://127.0.0.1:${address.port}`, onEvent: () => {} });
const error = await danube
  .createProducer({ topic: "/default/gives-up", createTimeoutMs: 300 })
  .catch((reason) => reason);
console.log(error instanceof DanubeError ? error.code : error);
