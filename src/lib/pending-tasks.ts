/** Work that a closing client waits for. */
export interface PendingTasks {
  /** One promise per unfinished task. None of them rejects. */
  readonly pending: ReadonlySet<Promise<unknown>>;
  keepOpenUntil(task: Promise<unknown>): void;
}

export function createPendingTasks(): PendingTasks {
  const pending = new Set<Promise<unknown>>();
  return {
    pending,
    keepOpenUntil(task) {
      const settled: Promise<unknown> = task.catch(() => {}).then(() => pending.delete(settled));
      pending.add(settled);
    },
  };
}
