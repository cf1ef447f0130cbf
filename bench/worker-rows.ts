import { readFileSync } from "node:fs";
import { serveWorkerd } from "../test/runtimes/contract-edge/workerd-process.ts";
import { bundle } from "../test/support/bundle.ts";
import { type Row, warmUpMs } from "./row.ts";
import type { ServerName } from "./servers.ts";
import type { WorkerRequest, WorkerResponse } from "./worker.ts";
import { sendPatterns } from "./workloads.ts";

/**
 * Rows that run the client in workerd, over its sockets. Each run is one request with its own client and connection.
 */
export async function workerRows(server: ServerName, brokers: string[]): Promise<Row[]> {
  const { code } = await bundle(new URL("worker.ts", import.meta.url), "workerd");
  return sendPatterns.map(({ name, inFlight }) => ({
    server,
    name: `workerd: ${name}`,
    inFlight,
    async run(seconds) {
      const worker = await serveWorkerd(code);
      try {
        const cpuBefore = cpuMsOf(worker.pid);
        const request: WorkerRequest = { brokers, way: name, settleMs: warmUpMs, seconds };
        const { messages, tookMs } = await worker.request<WorkerResponse>(request);
        // The CPU time covers the whole request, so scale it down to exclude the warm-up.
        const cpuMs = (cpuMsOf(worker.pid) - cpuBefore) * (tookMs / (tookMs + warmUpMs));
        if (messages === 0) {
          throw new Error(`no messages were acknowledged in ${seconds} s`);
        }
        return { perSecond: (messages * 1_000) / tookMs, cpuMicros: (cpuMs * 1_000) / messages };
      } finally {
        await worker.close();
      }
    },
  }));
}

/** Returns the CPU time of a process, which Linux counts in hundredths of a second. Returns NaN on other systems. */
function cpuMsOf(pid: number): number {
  if (process.platform !== "linux") {
    return Number.NaN;
  }
  // Skip the command name, which may contain any character. User and system time are the 12th and 13th fields after it.
  const [user, system] = readFileSync(`/proc/${pid}/stat`, "utf8")
    .replace(/^.*\) /s, "")
    .split(" ")
    .slice(11, 13);
  return (Number(user) + Number(system)) * 10;
}
