const settled = Promise.resolve();

/**
 * Runs `work` after the microtasks that are already queued. `work` must not throw. Uses a promise, because
 * `queueMicrotask` costs more than all the HTTP/2 processing of a message.
 */
export function nextMicrotask(work: () => void): void {
  void settled.then(work);
}
