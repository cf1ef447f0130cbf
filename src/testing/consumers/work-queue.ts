/** A queue that runs its work items sequentially. */
export interface WorkQueue {
  /**
   * Queues a work item, and resolves once the item is queued. If `limit` items are already queued, waits for capacity
   * first.
   */
  add(work: () => void | Promise<void>): Promise<void>;
  /** Queues work and resolves to its result. Rejects if the queue ends first. */
  ask<T>(work: () => T): Promise<T>;
  isIdle(): boolean;
  isFull(): boolean;
  /** Stops processing the queue. Pending and later `add()` calls resolve immediately. */
  end(): void;
}

export function createWorkQueue(limit: number): WorkQueue {
  const queued: (() => void | Promise<void>)[] = [];
  const waiting: (() => void)[] = [];
  const asking = new Set<(reason: Error) => void>();
  let busy = false;
  let ended = false;

  async function run(): Promise<void> {
    busy = true;
    for (let work = queued.shift(); work && !ended; work = queued.shift()) {
      waiting.shift()?.();
      await work();
    }
    busy = false;
  }

  async function add(work: () => void | Promise<void>): Promise<void> {
    while (queued.length >= limit && !ended) {
      await new Promise<void>((resolve) => waiting.push(resolve));
    }
    queued.push(work);
    if (!busy) {
      void run();
    }
  }

  return {
    add,
    ask: (work) =>
      new Promise((resolve, reject) => {
        asking.add(reject);
        void add(() => {
          asking.delete(reject);
          resolve(work());
        });
      }),
    isIdle: () => !busy,
    isFull: () => queued.length >= limit && !ended,
    end() {
      ended = true;
      for (const accept of waiting.splice(0)) {
        accept();
      }
      for (const reject of asking) {
        reject(new Error("the topic was unloaded"));
      }
    },
  };
}
