// Prints the memory that each failed connection attempt leaves behind.
import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import { connect } from "@danube-messaging/client";

const [brokers, transport] = process.argv.slice(2) as [string, "socket" | "node"];
const { Bun, gc } = globalThis as { Bun?: { gc(sync: boolean): void }; gc?(): void };
const attempts = 100;

async function memoryAfterOutage(): Promise<number> {
  let retries = 0;
  const backoff = () => {
    retries++;
    return 1;
  };
  const danube = connect({ brokers, transport, backoff, onEvent() {} });
  const creating = danube.createProducer({ topic: "/default/orders" }).catch(() => {});
  while (retries < attempts) {
    await sleep(10);
  }
  await danube.close();
  await creating;
  for (let i = 0; i < 3; i++) {
    Bun ? Bun.gc(true) : gc?.();
    await sleep(50);
  }
  const { heapUsed, external } = process.memoryUsage();
  return heapUsed + external;
}

const before = await memoryAfterOutage();
console.log(`${Math.round(((await memoryAfterOutage()) - before) / attempts / 1024)} KiB per attempt`);
