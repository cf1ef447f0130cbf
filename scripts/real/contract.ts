import { spawn } from "node:child_process";
import { once } from "node:events";
import process from "node:process";
import { createInterface } from "node:readline";
import type { Launch } from "./launcher.ts";

export interface Counts {
  passed: number;
  failed: number;
}

/** The setups that the contract runs on, with their numbers of brokers. */
export const contractSetups = { standalone: 1, cluster: 3 } as const;

/** Runs the contract suite on new brokers. `args` go to scripts/test.ts. */
export async function runContract(
  launch: Launch,
  setup: keyof typeof contractSetups,
  args: readonly string[],
): Promise<Counts> {
  await using brokers = await launch({ name: `contract-${setup}`, brokers: contractSetups[setup] });
  const child = spawn(process.execPath, ["scripts/test.ts", "--suite", "contract", ...args], {
    env: { ...process.env, DANUBE_TEST_URL: brokers.urls.join(), DANUBE_TEST_ADMIN_URL: brokers.urls[0] },
    stdio: ["ignore", "pipe", "inherit"],
  });
  const stop = () => child.kill();
  process.on("exit", stop);
  const exited = once(child, "exit");
  const counts = { passed: 0, failed: 0 };
  for await (const line of createInterface(child.stdout)) {
    const [, passed, failed] = /^(\d+) passed, (\d+) failed$/.exec(line) ?? [];
    if (passed === undefined) {
      console.log(line);
    } else {
      Object.assign(counts, { passed: Number(passed), failed: Number(failed) });
    }
  }
  const [code] = await exited;
  process.off("exit", stop);
  // A runner that has crashed, or found no tests, reports no failed test.
  return code === 0 ? counts : { ...counts, failed: Math.max(1, counts.failed) };
}
