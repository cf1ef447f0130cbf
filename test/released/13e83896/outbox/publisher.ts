// Stores the orders that it receives in POST requests, and relays them in the background.

import { Buffer } from "node:buffer";
import { createServer, type IncomingMessage } from "node:http";
import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import { connect } from "@danube-messaging/client";
import { brokers, Order, token } from "./config.ts";
import { logError, runService } from "./lifecycle.ts";
import { readStatus, saveOrder } from "./outbox.ts";
import { relay } from "./relay.ts";

const { PORT = 8080 } = process.env;
const maxBodyBytes = 1024 * 1024;
const danube = connect({ brokers, token });

// Not awaited, because PM2 can load this file with require().
void runService(danube, async (stopping) => {
  const server = createServer(async (request, response) => {
    const { status, body } = await respond(request).catch((error): Reply => {
      logError("the database failed", error);
      return { status: 503 };
    });
    // During a shutdown, a keep-alive connection would bring more requests.
    if (stopping.aborted) response.setHeader("connection", "close");
    response.writeHead(status, { allow: "GET, HEAD, OPTIONS, POST", "content-type": "text/plain" }).end(body);
  });
  server.listen(Number(PORT), () => console.log("accepting orders"));

  await relay(danube, stopping);
  await Promise.race([new Promise((resolve) => server.close(resolve)), sleep(15_000)]);
});

type Reply = { status: number; body?: string };

/** The caller can safely repeat a request that fails. */
async function respond(request: IncomingMessage): Promise<Reply> {
  if (request.method === "POST") {
    const order = await readOrder(request).catch(() => 400);
    return { status: typeof order === "number" ? order : await saveOrder(order).then(() => 202) };
  }
  if (!["GET", "HEAD", "OPTIONS"].includes(request.method ?? "")) {
    return { status: 405 };
  }
  if (request.url === "/metrics") {
    const { oldestMs, failed } = await readStatus();
    return { status: 200, body: `outbox_oldest_age_seconds ${oldestMs / 1_000}\noutbox_failed_orders ${failed}\n` };
  }
  // Accepting an order needs no broker, and the relay recovers by itself, so the probes always pass.
  return { status: 200 };
}

/** Rejects if the body is not an order. Discards the rest of a large body, so that its caller gets the response. */
async function readOrder(request: IncomingMessage): Promise<Order | 413> {
  const chunks: Buffer[] = [];
  let size = 0;
  for await (const chunk of request) {
    size += chunk.length;
    if (size <= maxBodyBytes) chunks.push(chunk);
  }
  return size > maxBodyBytes ? 413 : Order.parse(JSON.parse(new TextDecoder().decode(Buffer.concat(chunks))));
}
