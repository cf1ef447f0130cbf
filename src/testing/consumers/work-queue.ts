/** A queue that runs its work items sequentially. */
export interface WorkQueue {
  /**
   * Queues a work item, and resolves once the item is queued. If `limit` items are already queued, waits for capacity
   * first.
   */
  add(task: () => void | Promise<void>): Promise<void>;
  /** Queues work and resolves to its result. Rejects if the queue ends first. */
  request<T>(task: () => T): Promise<T>;
  isIdle(): boolean;
  /** Stops processing the queue. Pending and later `add()` calls resolve immediately. */
  end(): void;
}

export function createWorkQueue(limit: number): WorkQueue {
  const tasks: (() => void | Promise<void>)[] = [];
  const capacityWaiters: (() => void)[] = [];
  const pendingRejects = new Set<(reason: Error) => void>();
  let busy = false;
  let ended = false;

  async function run(): Promise<void> {
    busy = true;
    for (let task = tasks.shift(); task && !ended; task = tasks.shift()) {
      capacityWaiters.shift()?.();
      await task();
    }
    busy = false;
  }

  async function add(task: () => void | Promise<void>): Promise<void> {
    while (tasks.length >= limit && !ended) {
      await new Promise<void>((resolve) => capacityWaiters.push(resolve));
    }
    tasks.push(task);
    if (!busy) {
      void run();
    }
  }

  return {
    add,
    request: (task) =>
      new Promise((resolve, reject) => {
        pendingRejects.add(reject);
        void add(() => {
          pendingRejects.delete(reject);
          resolve(task());
        });
      }),
    isIdle: () => !busy,
    end() {
      ended = true;
      for (const resolve of capacityWaiters.splice(0)) {
        resolve();
      }
      for (const reject of pendingRejects) {
        reject(new Error("the topic was unloaded"));
      }
    },
  };
}
