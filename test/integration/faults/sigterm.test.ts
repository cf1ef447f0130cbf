import { spawn } from "node:child_process";
import { once } from "node:events";
import process from "node:process";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { type EmbeddedBroker, startBroker } from "@danube-messaging/client/testing";
import { expect, test } from "vitest";

// A process that receives SIGTERM while its brokers are down or hanging must exit within the close() timeout and report
// the outcome of every message. The client must not keep the process alive.

const child = fileURLToPath(new URL("./sigterm-child.ts", import.meta.url));
const command = "Deno" in globalThis ? ["run", "-A", child] : [child];
const messages = 100;

const killBrokers = (broker: EmbeddedBroker) => Promise.all([0, 1].map((i) => broker.kill(i)));
const hanging = async (broker: EmbeddedBroker) => {
  for (const rpc of ["SendMessage", "TopicLookup", "CreateProducer", "HealthCheck"] as const) {
    broker.fault({ rpc, delayMs: 600_000, times: 1_000 });
  }
};

/** Starts the child process, disrupts its brokers, makes it queue messages, and sends SIGTERM. */
async function stopped(timeoutMs: number, injectFault: (broker: EmbeddedBroker) => Promise<unknown>, signals = 1) {
  await using broker = await startBroker({ brokers: 2 });
  const args = [...command, broker.urls.join(), String(timeoutMs), String(messages)];
  const program = spawn(process.execPath, args, { stdio: ["pipe", "pipe", "inherit"] });
  const exit = once(program, "exit");
  const lines: string[] = [];
  for await (const line of createInterface(program.stdout)) {
    lines.push(line);
    if (line === "ready") {
      await injectFault(broker);
      program.stdin.write("go\n");
    }
    // Simultaneous signals are coalesced, so send the second one after the first is handled.
    if (line === "queued" || (line === "stopping" && signals > 1)) {
      process.kill(program.pid as number, "SIGTERM");
    }
  }
  const [code, signal] = await exit;
  return { code, signal, lines };
}

test("rejects queued sends with CLOSED and exits on SIGTERM while all brokers are down", async () => {
  const { code, lines } = await stopped(500, killBrokers);
  expect([code, lines.at(-1)]).toEqual([0, "closed"]);
  const outcomes = JSON.parse(lines.at(-2) as string);
  // The first message may have been in flight.
  expect((outcomes["CLOSED not-sent"] ?? 0) + (outcomes["CLOSED unknown"] ?? 0)).toBe(messages);
});

test("rejects pending sends with CLOSED and exits on SIGTERM while the brokers hang", async () => {
  const { code, lines } = await stopped(500, hanging);
  expect([code, ...lines.slice(-2)]).toEqual([0, '{"CLOSED unknown":1,"CLOSED not-sent":99}', "closed"]);
});

test("exits immediately on a second SIGTERM", async () => {
  expect(await stopped(600_000, killBrokers, 2)).toMatchObject({
    signal: "SIGTERM",
    lines: ["ready", "queued", "stopping"],
  });
});
