import { Worker } from "node:worker_threads";

export interface FuzzJob {
  target: string;
  /** The seed of the first input. Each later one has the next seed. */
  first: number;
  /** It ends after this many inputs or seconds. */
  inputs: number;
  seconds: number;
  /** The time limit of one input. */
  limitMs: number;
}

export interface FuzzResult {
  inputs: number;
  accepted: number;
  slowestMs: number;
}

const maxHeapMb = 256;

/** Rejects with the command that repeats the first input that fails, takes too long, or exhausts the heap. */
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
    throw new Error(`failed: npm run fuzz -- ${job.target} --seed ${Atomics.load(current, 0)} --inputs 1`, { cause });
  } finally {
    clearInterval(watchdog);
    await worker.terminate();
  }
}
