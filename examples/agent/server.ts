// Serves a web page that starts jobs, shows their progress, and cancels them.
// It keeps the jobs in memory, so a second server is only a standby.
// Run it with: node examples/agent/server.ts
import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import process from "node:process";
import { text } from "node:stream/consumers";
import { connect, isDanubeError } from "@danube-messaging/client";
import { brokers, type Job, jobs, type Progress, progress } from "./jobs.ts";

const danube = connect(brokers);
const { send } = await danube.createProducer(jobs.producer);
const reports = await danube.subscribe({
  ...progress.consumers.page,
  deadLetter: (_, error) => console.error("skipped a progress report:", error),
});

type Shown = Partial<Progress> & { id: string; question?: string; canceled?: boolean };
const known = new Map<string, Shown>();
const pages = new Set<ServerResponse>();
const eventOf = (job: Shown) => `data: ${JSON.stringify(job)}\n\n`;

function show(change: Shown): void {
  const job = { ...known.get(change.id), ...change };
  known.set(job.id, job);
  for (const page of pages) {
    if (page.writableLength > 1_000_000) {
      // The buffer of a browser that has stopped reading would grow without bound.
      page.destroy();
    } else {
      page.write(eventOf(job));
    }
  }
}

async function route(request: IncomingMessage, response: ServerResponse): Promise<void> {
  const { method, url = "" } = request;
  if (method === "POST" && url === "/jobs") {
    const job: Job = { id: crypto.randomUUID(), question: await text(request) };
    await send(JSON.stringify(job), { task: job.id });
    show(job);
    response.writeHead(201).end(job.id);
  } else if (method === "DELETE" && url.startsWith("/jobs/")) {
    const id = url.slice("/jobs/".length);
    await danube.cancel({ topics: [jobs.producer.topic], task: id });
    show({ id, canceled: true });
    response.writeHead(204).end();
  } else if (url === "/events") {
    response.writeHead(200, { "content-type": "text/event-stream" });
    response.write(`:\n\n${[...known.values()].map(eventOf).join("")}`);
    pages.add(response.on("close", () => pages.delete(response)));
  } else {
    response.setHeader("content-type", "text/html").end(await readFile(new URL("index.html", import.meta.url)));
  }
}

function statusOf(error: unknown): number {
  if (isDanubeError(error)) {
    return error.code === "MESSAGE_TOO_LARGE" ? 413 : 503;
  }
  // The client rejects an invalid job ID with a TypeError.
  return error instanceof TypeError ? 400 : 500;
}

const server = createServer((request, response) => {
  // During shutdown, a keep-alive connection would bring more requests.
  response.on("finish", () => server.listening || request.socket.end());
  route(request, response).catch((error) => {
    console.error(error);
    response.writeHead(statusOf(error)).end(error.message);
  });
});
server.listen(Number(process.env["PORT"] ?? 3000), "127.0.0.1", () => {
  console.log(`open http://127.0.0.1:${(server.address() as AddressInfo).port}`);
});
for (const name of ["SIGINT", "SIGTERM"]) {
  process.on(name, () => reports.stop({ timeoutMs: 1_000 }));
}

await reports.run(({ json }) => show(json<Progress>()), { handlerTimeoutMs: 30_000 });
for (const page of pages) {
  page.destroy();
}
// Active requests still need the client, so drain the server first.
server.close();
const drain = new AbortController(); // AbortSignal.timeout() would delay the exit on older Deno versions
const timer = setTimeout(() => drain.abort(), 15_000);
const drained = await once(server, "close", { signal: drain.signal }).catch(() => console.error("drain timed out"));
clearTimeout(timer);
await danube.close({ timeoutMs: 5_000 });
if (!drained) {
  // End stalled uploads, after the last responses are sent.
  setTimeout(() => process.exit(), 1_000);
}
