// Stores the orders that it receives in POST requests, and relays them in the background.

import { createServer, type IncomingMessage } from "node:http";
import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import { connect } from "@danube-messaging/client";
import { brokers, token } from "./config.ts";
import { logError, runService, waitForDatabase } from "./lifecycle.ts";
import { checkDatabase, readStatus, saveOrder } from "./outbox.ts";
import { relay } from "./relay.ts";
import { readInput } from "./request.ts";

const { PORT = 8080 } = process.env;
const danube = connect({ brokers, token });
let hasReachedDatabase = false;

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

  await waitForDatabase(checkDatabase, stopping);
  hasReachedDatabase = !stopping.aborted;
  await relay(danube, stopping);
  await Promise.race([new Promise((resolve) => server.close(resolve)), sleep(15_000)]);
});

type Reply = { status: number; body?: string };

const replies = {
  stored: { status: 202 },
  conflict: { status: 409, body: "a different order has this ID\n" },
  invalid: { status: 400, body: "the database does not accept this order's values\n" },
};

/** The caller can safely repeat a request that fails. */
async function respond(request: IncomingMessage): Promise<Reply> {
  if (request.method === "POST") {
    const input = await readInput(request).catch(() => 400);
    if (typeof input === "number") return { status: input };
    return replies[await saveOrder(input)];
  }
  if (!["GET", "HEAD", "OPTIONS"].includes(request.method ?? "")) {
    return { status: 405 };
  }
  if (request.url === "/metrics") {
    const { oldestMs, failed } = await readStatus();
    return { status: 200, body: `outbox_oldest_age_seconds ${oldestMs / 1_000}\noutbox_failed_orders ${failed}\n` };
  }
  // Accepting an order needs no broker. A later outage of the database affects every replica, so they all stay ready.
  return { status: hasReachedDatabase || request.url === "/live" ? 200 : 503 };
}
