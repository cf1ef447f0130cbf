import { Worker } from "node:worker_threads";

export interface FuzzJob {
  target: string;
  /** Seed of the first input. It is incremented for each later input. */
  first: number;
  /** The job stops after this many inputs or seconds, whichever comes first. */
  inputs: number;
  seconds: number;
  /** Time limit per input. */
  limitMs: number;
}

export interface FuzzResult {
  inputs: number;
  accepted: number;
  slowestMs: number;
}

const maxHeapMb = 128;

/** If an input fails, times out or exhausts the heap, rejects with the command that reproduces it. */
export async function fuzz(job: FuzzJob): Promise<FuzzResult> {
  const current = new Uint32Array(new SharedArrayBuffer(4));
  const worker = new Worker(new URL("worker.ts", import.meta.url), {
    workerData: { ...job, current },
    resourceLimits: { maxOldGenerationSizeMb: maxHeapMb },
    execArgv: [],
  });
  const { promise, resolve, reject } = Promise.withResolvers<FuzzResult>();
  worker.once("message", resolve).once("error", reject);
  let previous: number | undefined;
  const watchdog = setInterval(() => {
    const seed = Atomics.load(current, 0);
    if (seed === previous) {
      reject(new Error(`an input took longer than ${job.limitMs} ms`));
    }
    previous = seed;
  }, job.limitMs);
  try {
    return await promise;
  } catch (cause) {
    throw new Error(
      `failed: node test/stress/fuzz/main.ts ${job.target} --seed ${Atomics.load(current, 0)} --inputs 1`,
      { cause },
    );
  } finally {
    clearInterval(watchdog);
    await worker.terminate();
  }
}
