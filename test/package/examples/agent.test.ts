import { setTimeout as sleep } from "node:timers/promises";
import { startBroker } from "@danube-messaging/client/testing";
import { expect, onTestFinished, test } from "vitest";
import { startProgram } from "../../support/example-project.ts";

const pollOptions = { timeout: 30_000, interval: 5 };

async function serve(stepMs: number) {
  const broker = await startBroker();
  onTestFinished(() => broker.close());
  const start = (name: string) =>
    startProgram([`examples/agent/${name}.ts`], { DANUBE_URL: broker.urls[0], PORT: "0", STEP_MS: String(stepMs) });
  const server = start("server");
  await server.prints("open ");
  const [, url] = /open (\S+)/.exec(server.output) ?? [];
  const post = async () => (await fetch(`${url}/jobs`, { method: "POST", body: "why" })).text();
  const id = await post();
  async function readFirstEvent() {
    for await (const chunk of (await fetch(`${url}/events`)).body ?? []) {
      return JSON.parse(new TextDecoder().decode(chunk).split("data: ")[1] as string);
    }
  }
  return { broker, start, url, id, post, readFirstEvent };
}

test("completes a job even if workers are killed", async () => {
  const { broker, start, id, readFirstEvent } = await serve(100);
  const moments = ["step", "ReportProgress", "SendMessage", "Ack"] as const;
  let startCount = 0;
  for (const rpc of moments) {
    const worker = start("worker");
    if (rpc !== "Ack") {
      await worker.prints(id);
    }
    if (rpc === "step") {
      await sleep(130);
    } else {
      // The call hangs and then fails without effect.
      const before = broker.calls(rpc);
      const end = broker.fault({ rpc, delayMs: 1_000, code: 14, times: 1_000 });
      await (rpc === "Ack"
        ? expect.poll(() => broker.messages("/default/agent-progress").at(-1)?.text, pollOptions).toContain("answer")
        : expect.poll(() => broker.calls(rpc), pollOptions).toBeGreaterThan(before));
      await worker.kill();
      end();
    }
    await worker.kill();
    startCount += worker.output.split(id).length - 1;
  }
  const last = start("worker");
  await broker.acknowledged("/default/agent-jobs", "workers", 30_000);
  const notes = ["plan", "search", "read", "compare", "draft", "check", "revise", "answer"].map(
    (step) => `${step}: why`,
  );
  await expect.poll(readFirstEvent, pollOptions).toMatchObject({ id, notes });
  expect(startCount).toBeLessThanOrEqual(notes.length + 3);
  expect(last.output).not.toContain(id);
});

test("two workers run 40 jobs at once", async () => {
  const { start, post } = await serve(60_000);
  const workers = [start("worker"), start("worker")];
  await Promise.all(workers.map((worker) => worker.prints("waiting for jobs")));
  await Promise.all(Array.from({ length: 44 }, post));
  const runningJobs = () => workers.map(({ output }) => output.match(/ plan$/gm)?.length);
  await expect.poll(runningJobs, pollOptions).toEqual([20, 20]);
});

test("cancels a running job with an HTTP DELETE request", async () => {
  const { broker, start, url, id, readFirstEvent } = await serve(60_000);
  const worker = start("worker");
  await worker.prints(`${id} plan`);
  expect((await fetch(`${url}/jobs/${id}`, { method: "DELETE" })).status).toBe(204);
  await worker.prints(`${id} canceled`);
  await broker.acknowledged("/default/agent-jobs", "workers");
  expect(await readFirstEvent()).toMatchObject({ canceled: true, notes: [] });
});
