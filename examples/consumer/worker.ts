// Handles eight messages concurrently, in order per key. On a signal, it finishes the running handlers and exits.
// Run it with: node examples/consumer/worker.ts

import process from "node:process";
import { setTimeout } from "node:timers";
import { setTimeout as sleep } from "node:timers/promises";
import { connect, type Message } from "@danube-messaging/client";

const danube = connect(process.env["DANUBE_URL"] ?? "http://127.0.0.1:6650");
try {
  const jobs = await danube.subscribe({
    topic: "/default/jobs",
    subscription: "workers",
    // With a stable name, such as the container's hostname, a restarted worker replaces its dead predecessor at once.
    name: process.env["HOSTNAME"],
    create: { dispatch: "reliable" },
    // Without this, a job that always fails would return at every start. dead-letters.ts replays such jobs.
    deadLetter: "/default/dead-jobs",
  });
  for (const name of ["SIGINT", "SIGTERM"]) {
    process.on(name, () => jobs.stop({ timeoutMs: 20_000 }));
  }
  console.log("waiting for jobs");

  // These retries end within a second. ../service/consumer.ts waits for a database that is down.
  const { handled, failed } = await jobs.run(work, { concurrency: 8, retries: 3, handlerTimeoutMs: 30_000 });
  console.log(`${handled} jobs done, ${failed} failed`);
} catch (error) {
  console.error(error);
  process.exitCode = 1;
} finally {
  await danube.close({ timeoutMs: 5_000 });
  // PM2 would keep the process alive.
  setTimeout(() => process.exit(), 1_000).unref();
}

/** If the handler rejects, the message is retried, and finally dead-lettered. */
async function work(job: Message, { signal }: { signal: AbortSignal }): Promise<void> {
  if (job.bytes.length === 0) {
    throw new Error("the job is empty");
  }
  // Simulates real work. `signal` aborts when the handler should stop.
  await sleep(100, undefined, { signal });
  console.log(`${job.key}: ${job.text()}`);
}
