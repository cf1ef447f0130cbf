// A worker for long-running jobs. If you kill it, the next worker resumes after the last completed step.
// Start as many as you like: a busy worker hands its waiting jobs to a free one.
// Run it with: node examples/agent/worker.ts
import process from "node:process";
import { setTimeout } from "node:timers";
import { setTimeout as sleep } from "node:timers/promises";
import { connect } from "@danube-messaging/client";
import { brokers, type Job, jobs, type Progress, progress } from "./jobs.ts";

const steps = ["plan", "search", "read", "compare", "draft", "check", "revise", "answer"];

/** Call your model or tool here, and pass it the signal. If the worker is killed, the current step runs again. */
async function work(step: string, question: string, signal: AbortSignal): Promise<string> {
  await sleep(Number(process.env["STEP_MS"] ?? 2_000), undefined, { signal });
  return `${step}: ${question}`;
}

const danube = connect(brokers);
try {
  const reports = await danube.createProducer(progress.producer);
  const queue = await danube.subscribe(jobs.consumers.workers);
  for (const name of ["SIGINT", "SIGTERM"]) {
    process.on(name, () => queue.stop({ timeoutMs: 0 }));
  }
  console.log("waiting for jobs");

  await queue.run(
    async (message, { signal, checkpoint }) => {
      const { id, question } = message.json<Job>();
      const notes = message.checkpoint?.json<string[]>() ?? [];
      const report = () => reports.send(JSON.stringify({ id, notes, steps: steps.length } satisfies Progress));
      if (message.deliveryCount > 1) {
        console.log(`continuing a job after step ${notes.length}, in delivery ${message.deliveryCount}`);
      }
      signal.addEventListener("abort", () => console.log(`${id} canceled`));
      // The previous worker may have crashed between its checkpoint and its report.
      await report();
      for (const step of steps.slice(notes.length)) {
        console.log(`${id} ${step}`);
        notes.push(await work(step, question, signal));
        await checkpoint(notes);
        await report();
      }
    },
    // The timeout ends a step that hangs. Its retry resumes at the checkpoint.
    { concurrency: 20, order: "none", handlerTimeoutMs: 600_000 },
  );
} catch (error) {
  console.error(error);
  process.exitCode = 1;
} finally {
  await danube.close();
  // PM2 would keep the process alive.
  setTimeout(() => process.exit(), 1_000).unref();
}
